package audit

const (
	// The files take defaultMaxBytes, or a volumeShare-th of a smaller volume, unless another limit is set.
	defaultMaxBytes = 1 << 30
	volumeShare     = 10

	// maxPendingBytes bounds the lines that wait to be written. Beyond it they are lost, and counted.
	maxPendingBytes = 8 << 20

	// maxFieldBytes bounds a field: a client may ask for a path as long as a request. What is beyond it is cut off, and … put in its place.
	maxFieldBytes = 4096
)

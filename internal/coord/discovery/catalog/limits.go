package catalog

const (
	// MaxRecordBytes is the most that a record may have; they have some hundred bytes. Of a longer one a byte more is enough to know.
	MaxRecordBytes = 64 << 10
	// maxInstances is how many one node may list, and maxTags how many tags an instance may have.
	maxInstances = 1024
	maxTags      = 32
	// maxLabelBytes and maxNameBytes are DNS's bounds of a label and of a name; a part of the latter is left for the zone.
	maxLabelBytes = 63
	maxNameBytes  = 200
)

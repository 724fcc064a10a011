package fusedev

const (
	headerRoom   = 4096     // that a request needs beyond the data of a write
	copiedBytes  = 16 << 10 // a longer request keeps the buffer that it was read into
	replyBytes   = 8 << 10  // of a reply whose size the request does not give; a symlink's target is the longest
	xattrBytes   = 64 << 10 // Linux's limit for an extended attribute, and for their list
	replyVectors = 8        // parts of a reply that need no allocation
)

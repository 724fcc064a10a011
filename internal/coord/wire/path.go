package wire

// PathRequest asks for getACL, getAllChildrenNumber, getEphemerals and sync, whose records are the same.
//
// The path of a sync need not exist. That of getEphemerals is a prefix: it asks for the ephemeral nodes of the own
// session whose path starts with it, and "" and "/" mean all.
type PathRequest struct {
	Path string
}

// Append appends the record to b.
func (r *PathRequest) Append(b []byte) []byte { return AppendString(b, r.Path) }

// Decode reads the record.
func (r *PathRequest) Decode(d *Decoder) { r.Path = d.String() }

// ReadRequest asks for exists, getData, getChildren and getChildren2, whose records are the same.
type ReadRequest struct {
	Path  string
	Watch bool
}

// Append appends the record to b.
func (r *ReadRequest) Append(b []byte) []byte {
	b = AppendString(b, r.Path)
	return AppendBool(b, r.Watch)
}

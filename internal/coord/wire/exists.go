package wire

// ExistsRequest asks for exists.
type ExistsRequest struct {
	Path  string
	Watch bool
}

// Append appends the record to b.
func (r *ExistsRequest) Append(b []byte) []byte {
	b = AppendString(b, r.Path)
	return AppendBool(b, r.Watch)
}

// Decode reads the record.
func (r *ExistsRequest) Decode(d *Decoder) {
	r.Path = d.String()
	r.Watch = d.Bool()
}

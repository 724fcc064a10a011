package wire

import "gopherwood/zk"

// CreateRequest asks for create, create2 and createContainer.
type CreateRequest struct {
	Path  string
	Data  []byte
	ACL   []zk.ACL
	Flags zk.CreateMode
}

// Append appends the record to b.
func (r *CreateRequest) Append(b []byte) []byte {
	b = AppendString(b, r.Path)
	b = AppendBuffer(b, r.Data)
	b = AppendACLs(b, r.ACL)
	return AppendInt32(b, int32(r.Flags))
}

// Decode reads the record; ACL's space is used again.
func (r *CreateRequest) Decode(d *Decoder) {
	r.Path = d.String()
	r.Data = d.Buffer()
	r.ACL = d.ACLs(r.ACL)
	r.Flags = zk.CreateMode(d.Int32())
}

// CreateTTLRequest asks for createTTL.
type CreateTTLRequest struct {
	CreateRequest
	TTL int64 // ms
}

// Append appends the record to b.
func (r *CreateTTLRequest) Append(b []byte) []byte {
	return AppendInt64(r.CreateRequest.Append(b), r.TTL)
}

// Decode reads the record; ACL's space is used again.
func (r *CreateTTLRequest) Decode(d *Decoder) {
	r.CreateRequest.Decode(d)
	r.TTL = d.Int64()
}

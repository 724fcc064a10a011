package wire

// AuthPacket adds an identity to a connection. It is answered with a header whose xid is zk.XidAuth.
type AuthPacket struct {
	Type   int32 // 0
	Scheme string
	Auth   []byte // the scheme's credentials, "user:password" for digest
}

// Append appends the record to b.
func (r *AuthPacket) Append(b []byte) []byte {
	b = AppendInt32(b, r.Type)
	b = AppendString(b, r.Scheme)
	return AppendBuffer(b, r.Auth)
}

// Decode reads the record.
func (r *AuthPacket) Decode(d *Decoder) {
	r.Type = d.Int32()
	r.Scheme = d.String()
	r.Auth = d.Buffer()
}

// SASLToken carries one step of a SASL exchange (operation sasl): the client's, or the server's in the reply.
type SASLToken struct {
	Token []byte
}

// Append appends the record to b.
func (r *SASLToken) Append(b []byte) []byte { return AppendBuffer(b, r.Token) }

// Decode reads the record.
func (r *SASLToken) Decode(d *Decoder) { r.Token = d.Buffer() }

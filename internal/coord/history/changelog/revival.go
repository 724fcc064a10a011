package changelog

import (
	"bytes"
	"encoding/binary"

	"gopherwood/history/change"
	"gopherwood/internal/coord/fields"
)

// AppendRevival adds one write of an undo to b, as the binary form of POST /history/revive has it.
func AppendRevival(b []byte, r *change.Revival) []byte {
	b = appendACL(fields.AppendString(append(b, byte(r.Action), byte(r.Kind)), r.Path), r.ACL)
	for _, n := range [...]int64{r.TTLMs, int64(r.Version), int64(r.Aversion), r.Ctime, int64(r.Sequence), r.Guard} {
		b = binary.AppendVarint(b, n)
	}
	return fields.AppendData(b, r.Data)
}

// NextRevival splits the first revival off b. The result does not alias b.
func NextRevival(b []byte) (r change.Revival, rest []byte, err error) {
	d := newDecoder(b)
	r = change.Revival{
		Action: change.Action(d.Byte()), Kind: change.Kind(d.Byte()), Path: d.string(), ACL: d.acl(0),
		TTLMs: d.Varint(), Version: d.Varint32(), Aversion: d.Varint32(), Ctime: d.Varint(),
		Sequence: d.Varint32(), Guard: d.Varint(),
	}
	r.Data = bytes.Clone(d.Data())
	return r, d.Rest, d.err()
}

package changelog

import (
	"bytes"
	"encoding/binary"

	"gopherwood/history/change"
)

// AppendRevival adds one write of an undo to b, as the binary form of POST /history/revive has it.
func AppendRevival(b []byte, r *change.Revival) []byte {
	b = appendACL(appendString(append(b, byte(r.Action), byte(r.Kind)), r.Path), r.ACL)
	for _, n := range [...]int64{r.TTLMs, int64(r.Version), int64(r.Aversion), r.Ctime, int64(r.Sequence), r.Guard} {
		b = binary.AppendVarint(b, n)
	}
	if r.Data == nil {
		return append(b, 0)
	}
	return append(binary.AppendUvarint(b, uint64(len(r.Data))+1), r.Data...)
}

// NextRevival splits the first revival off b. The result does not alias b.
func NextRevival(b []byte) (r change.Revival, rest []byte, err error) {
	d := decoder{b: b}
	r = change.Revival{
		Action: change.Action(d.byte()), Kind: change.Kind(d.byte()), Path: string(d.bytes()), ACL: d.acl(0),
		TTLMs: d.varint(), Version: d.varint32(), Aversion: d.varint32(), Ctime: d.varint(), Sequence: d.varint32(), Guard: d.varint(),
	}
	if length := d.uvarint(); length > 0 {
		r.Data = bytes.Clone(d.take(length - 1))
	}
	return r, d.b, d.err()
}

package zkdata_test

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"

	"github.com/klauspost/compress/s2"
)

// packings are the ways in which ZooKeeper may compress a snapshot.
var packings = map[string]func([]byte) []byte{
	"plain": func(b []byte) []byte { return b },
	"gzip": func(b []byte) []byte {
		var out bytes.Buffer
		w := gzip.NewWriter(&out)
		_, _ = w.Write(b)
		_ = w.Close()
		return out.Bytes()
	},
	"snappy": func(b []byte) []byte { return snappy(b, 300) },
}

// snappy compresses as snappy-java's SnappyOutputStream does.
func snappy(b []byte, blockBytes int) []byte {
	out := []byte("\x82SNAPPY\x00\x00\x00\x00\x01\x00\x00\x00\x01")
	for len(b) > 0 {
		n := min(blockBytes, len(b))
		block := s2.EncodeSnappy(nil, b[:n])
		out = binary.BigEndian.AppendUint32(out, uint32(len(block)))
		out, b = append(out, block...), b[n:]
	}
	return out
}

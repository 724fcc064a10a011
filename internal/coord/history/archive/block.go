package archive

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"github.com/klauspost/compress/zstd"
)

const (
	blockMagic  = "gwa1"
	headerBytes = 52
)

// blockKind says what a block's payload is.
type blockKind uint32

const (
	kindChanges blockKind = 1 // compressed records, or nothing
	kindBackup  blockKind = 2 // the name of a backup that was added to the chain
	kindSeal    blockKind = 3 // nothing; the file is complete, and another one follows
)

// position is how far a chain has come.
type position struct {
	ensemble uint64
	through  int64 // all changes up to this zxid are held
	untilMs  int64 // and so are all that were acknowledged by this time; 0: unknown
}

// block is the unit of a file of changes. It has the changes with a zxid in (after, through].
type block struct {
	kind blockKind
	position
	after   int64
	payload []byte
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func (b *block) encode() []byte {
	le := binary.LittleEndian
	out := le.AppendUint32(append(make([]byte, 0, headerBytes+len(b.payload)), blockMagic...), uint32(b.kind))
	for _, v := range [...]uint64{b.ensemble, uint64(b.after), uint64(b.through), uint64(b.untilMs)} {
		out = le.AppendUint64(out, v)
	}
	out = le.AppendUint32(le.AppendUint32(out, uint32(len(b.payload))), crc32.Checksum(b.payload, castagnoli))
	return append(le.AppendUint32(out, crc32.Checksum(out, castagnoli)), b.payload...)
}

func hasHeader(data []byte) bool {
	return len(data) >= headerBytes && string(data[:len(blockMagic)]) == blockMagic &&
		binary.LittleEndian.Uint32(data[headerBytes-4:]) == crc32.Checksum(data[:headerBytes-4], castagnoli)
}

// decodeBlock returns the block that data begins with. Its payload aliases data.
func decodeBlock(data []byte) (b block, ok bool) {
	if !hasHeader(data) {
		return b, false
	}
	le := binary.LittleEndian
	b.kind, b.ensemble = blockKind(le.Uint32(data[4:])), le.Uint64(data[8:])
	b.after, b.through, b.untilMs = int64(le.Uint64(data[16:])), int64(le.Uint64(data[24:])), int64(le.Uint64(data[32:]))
	length := int64(le.Uint32(data[40:]))
	if length > int64(len(data)-headerBytes) {
		return b, false
	}
	b.payload = data[headerBytes : headerBytes+length]
	return b, crc32.Checksum(b.payload, castagnoli) == le.Uint32(data[44:])
}

// isTorn reports whether data, which does not begin with a valid block, can be an interrupted append. Each append is synced
// before the next, so no other block follows one.
func isTorn(data []byte) bool {
	for len(data) > 1 {
		i := bytes.Index(data[1:], []byte(blockMagic))
		if i < 0 {
			break
		}
		if data = data[1+i:]; hasHeader(data) {
			return false
		}
	}
	return true
}

// records returns the block's history records (package changelog).
func (b *block) records() ([]byte, error) {
	if b.kind != kindChanges || len(b.payload) == 0 {
		return nil, nil
	}
	decoder, _ := zstd.NewReader(nil, zstd.WithDecoderConcurrency(1))
	defer decoder.Close()
	records, err := decoder.DecodeAll(b.payload, nil)
	if err != nil {
		return nil, fmt.Errorf("the changes after zxid %#x cannot be decompressed: %w", b.after, err)
	}
	return records, nil
}

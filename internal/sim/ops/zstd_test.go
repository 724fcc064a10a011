package ops

import (
	_ "unsafe" // for go:linkname

	"github.com/klauspost/compress/zstd"
)

//go:linkname archiveEncoder gopherwood/internal/ops/archive.encoder
var archiveEncoder func() *zstd.Encoder

//go:linkname archiveDecoder gopherwood/internal/ops/archive.decoder
var archiveDecoder func() *zstd.Decoder

// initArchiveCodec makes package archive's shared encoder and decoder outside a bubble. They hold channels, and one that
// is made in a bubble can't be used in the next.
func initArchiveCodec() {
	archiveEncoder().EncodeAll([]byte(payload), nil)
	archiveDecoder()
}

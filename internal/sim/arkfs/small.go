package arkfs

import (
	"context"
	"os"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// editSmallFile has clients take turns with a file that keeps moving between the metadata and its chunks.
func editSmallFile(s *scene) []outcome {
	path, limit := s.path(0), min(s.chunkBytes, namespace.MaxInline)
	var want []byte
	s.chooseInlineSize(limit)
	s.newFile(path, nil)
	for range smallSteps {
		switch s.Rand.IntN(6) {
		case 0: // several servers then move it at once, and some writes arrive late
			s.each(len(s.peers), func(s *scene, i int) {
				s.Must(sameBytes(s.readAsReleased(s.peers[i], path), want), "wrong read by a released client")
			})
		case 1:
			want = s.editSmall(s.open(s.anyPeer(), path, os.O_RDWR), want, 2*limit)
		case 2:
			want = s.editSmall(s.mustOpenCached(path, os.O_RDWR|os.O_TRUNC), nil, limit)
		default:
			want = s.editSmall(s.mustOpenCached(path, os.O_RDWR), want, limit)
		}
		s.Must(sameBytes(s.readFile(path), want), "wrong read of a small file")
		if s.stat(path).Inline {
			s.CountSilently("check: inline data")
		}
		s.think()
	}
	return []outcome{{path: path, judge: oneOf(want)}}
}

// chooseInlineSize may change the setting, whose default is 0 in a cluster with further storage servers.
func (s *scene) chooseInlineSize(limit int) {
	p, size := s.anyPeer(), int64(bubble.Pick(s.Rand, []int{limit, limit, limit, limit / 2}))
	ctx, cancel := context.WithTimeout(p.ctx, statusTimeout)
	defer cancel()
	_, _ = p.Admin().Configure(ctx, ark.Change{InlineSize: &size}) // the scene works with any size
}

func (s *scene) mustOpenCached(path string, flag int) handle {
	f, err := s.anyPeer().openCached(path, flag)
	s.did(err, "open %s with flags %#x, cached", path, flag)
	return f
}

func (s *scene) stat(path string) namespace.Attr {
	p := s.anyPeer()
	r, err := p.core.Ask(p.ctx, &wire.Query{Path: path})
	s.Must(err, "look up "+path)
	return r.Attr
}

// editSmall changes a file below an offset, closes it, and returns its new contents.
func (s *scene) editSmall(f handle, data []byte, limit int) []byte {
	for range 1 + s.Rand.IntN(maxEdits) {
		off := s.Rand.IntN(limit)
		switch s.Rand.IntN(6) {
		case 0:
			s.did(f.Truncate(int64(off)), "truncate to %d", off)
			data = resized(data, off)
		case 1:
			s.did(f.Sync(), "sync")
		case 2:
			got := make([]byte, len(data))
			_, err := f.ReadAt(got, 0)
			s.did(err, "read %d bytes", len(got))
			s.Must(sameBytes(got, data), "wrong read of a small file by its writer")
		default:
			part := s.fill(1 + s.Rand.IntN(limit-off))
			s.writeAt(f, part, off)
			data = overwritten(data, part, off)
		}
	}
	s.did(f.Close(), "close")
	return data
}

// readAsReleased reads a file like a client that knows no inline data.
func (s *scene) readAsReleased(p *peer, path string) []byte {
	a := s.stat(path)
	if a.Inline {
		s.CountSilently("client: released reader")
	}
	a.Inline, a.Moving = false, 0
	f, data := p.core.Reader(a), make([]byte, a.Length)
	defer f.Release()
	for off := 0; off < len(data); off += s.chunkBytes {
		s.did(f.Read(p.ctx, uint32(off/s.chunkBytes), 0, data[off:min(off+s.chunkBytes, len(data))]), "%s reads chunks at %d", p.name, off)
	}
	return data
}

package raftlog

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path"
	"sync"

	"github.com/klauspost/compress/zstd"
	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/vfs"
)

// partFile is a snapshot file that has no name yet under which it would be found.
type partFile struct {
	snaps    *snapshots
	index    uint64
	name     string
	f        vfs.File
	unsynced int
	err      error // the first; nothing is written after it
}

func (s *snapshots) create(dir, prefix string, index uint64) (*partFile, error) {
	name := path.Join(dir, prefix+seqName(index, fmt.Sprintf(".%d%s", s.partial.Add(1), tmpSuffix)))
	f, err := s.fs.Create(name)
	if err != nil {
		return nil, fmt.Errorf("raftlog: create snapshot: %w", noSpace(err))
	}
	return &partFile{snaps: s, index: index, name: name, f: f}, nil
}

// write appends, and syncs now and then so that the last sync isn't a long one.
func (p *partFile) write(b []byte) error {
	if p.err != nil {
		return p.err
	}
	_, err := p.f.Write(b)
	if p.unsynced += len(b); err == nil && p.unsynced >= snapSyncBytes {
		p.unsynced = 0
		err = p.f.Sync()
	}
	return p.failed(err)
}

func (p *partFile) failed(err error) error {
	if err != nil {
		p.err = fmt.Errorf("raftlog: write snapshot: %w", noSpace(err))
	}
	return p.err
}

// commit makes the file durable and gives it its name.
func (p *partFile) commit() error {
	if err := p.err; err != nil {
		return errors.Join(err, p.abort())
	}
	err := p.f.Sync()
	if err = errors.Join(err, p.f.Close()); err == nil {
		err = p.snaps.fs.Rename(p.name, p.snaps.path(p.index))
	}
	if err == nil {
		if err = p.snaps.fs.SyncDir(p.snaps.dir); err != nil {
			p.snaps.addStray(p.index)
		}
	}
	p.f = nil
	if p.failed(err) != nil {
		_ = p.snaps.fs.Remove(p.name) // if it stays, the next Open removes it
		return p.err
	}
	p.snaps.add(p.index)
	p.err = ErrClosed
	return nil
}

// abort removes the file, unless it was committed.
func (p *partFile) abort() error {
	if p.f == nil {
		return nil
	}
	err := errors.Join(p.f.Close(), p.snaps.fs.Remove(p.name))
	p.f, p.err = nil, ErrClosed
	return err
}

// SnapshotWriter writes a snapshot file. The payload is compressed in chunks as it comes; the caller may pause between Writes. One goroutine at a
// time. It ends with Commit or Abort.
type SnapshotWriter struct {
	file *partFile
	*compressor
	crc    uint32
	chunks uint64
	total  uint64
}

// compressor holds the buffers of a SnapshotWriter, and is nil once that has ended.
type compressor struct {
	raw []byte // the chunk that is being filled
	out []byte // chunk header and compressed bytes
}

var compressors = sync.Pool{New: func() any { return &compressor{raw: make([]byte, 0, snapChunkBytes)} }}

// encoder is shared, because it takes longer to make than a small snapshot to write.
var encoder = newEncoder()

func newEncoder() *zstd.Encoder {
	enc, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedFastest), zstd.WithEncoderConcurrency(maxCompressing), zstd.WithEncoderCRC(false),
		zstd.WithWindowSize(snapChunkBytes), zstd.WithNoEntropyCompression(true))
	if err != nil {
		panic(err) // the options are constants
	}
	// The first call makes a channel. One that was made in a testing/synctest bubble would crash the next test that uses it.
	enc.EncodeAll(nil, nil)
	return enc
}

// release ends the use of the compressor.
func (w *SnapshotWriter) release() {
	if c := w.compressor; c != nil {
		c.raw = c.raw[:0]
		compressors.Put(c)
		w.compressor = nil
	}
}

// CreateSnapshot begins a snapshot file. It is found only after Commit. Any goroutine.
func (l *Log) CreateSnapshot(m *pb.SnapshotMetadata) (*SnapshotWriter, error) {
	return l.createSnapshotIn(l.snaps.dir, "", m)
}

// CreateExport is CreateSnapshot for a file that ends with Detach or Abort. If the log's directory has been deleted, it
// uses the nearest parent that exists, or else the system's temporary directory, because a backup is then the only way
// to save the state.
func (l *Log) CreateExport(m *pb.SnapshotMetadata) (*SnapshotWriter, error) {
	dir := l.snaps.dir
	w, err := l.createSnapshotIn(dir, "", m)
	for errors.Is(err, fs.ErrNotExist) && dir != path.Dir(dir) {
		dir = path.Dir(dir)
		w, err = l.createSnapshotIn(dir, "", m)
	}
	if err != nil && dir != l.snaps.dir {
		return l.createSnapshotIn(os.TempDir(), rand.Text(), m) // other users must not be able to guess the name
	}
	return w, err
}

func (l *Log) createSnapshotIn(dir, prefix string, m *pb.SnapshotMetadata) (*SnapshotWriter, error) {
	p, err := l.snaps.create(dir, prefix, m.GetIndex())
	if err != nil {
		return nil, err
	}
	w := &SnapshotWriter{file: p, compressor: compressors.Get().(*compressor)}
	b := appendSnapshotMeta(make([]byte, snapHeaderSize), m)
	w.crc = crc32.Checksum(b[snapHeaderSize:], castagnoli)
	le := binary.LittleEndian
	le.PutUint32(b, snapMagic)
	le.PutUint32(b[4:], uint32(len(b)-snapHeaderSize))
	le.PutUint32(b[8:], w.crc)
	if err := p.write(b); err != nil {
		return nil, errors.Join(err, w.Abort())
	}
	return w, nil
}

// Write implements io.Writer. An error, which may match ErrNoSpace, is final for this snapshot; the log is not harmed by it.
func (w *SnapshotWriter) Write(b []byte) (int, error) {
	if w.compressor == nil {
		return 0, w.file.err
	}
	n := 0
	for len(b) > 0 {
		k := min(len(b), cap(w.raw)-len(w.raw))
		w.raw = append(w.raw, b[:k]...)
		n, b = n+k, b[k:]
		if len(w.raw) == cap(w.raw) {
			if err := w.flush(); err != nil {
				return n, err
			}
		}
	}
	return n, w.file.err
}

// flush writes the chunk.
func (w *SnapshotWriter) flush() error {
	if len(w.raw) == 0 {
		return w.file.err
	}
	var h [chunkHeaderSize]byte
	w.out = encoder.EncodeAll(w.raw, append(w.out[:0], h[:]...))
	w.chunks++
	w.total += uint64(len(w.raw))
	w.frame(uint32(len(w.out)-chunkHeaderSize), uint32(len(w.raw)))
	w.raw = w.raw[:0]
	return w.file.write(w.out)
}

// frame completes the header of the frame in out.
func (w *SnapshotWriter) frame(size, raw uint32) {
	le := binary.LittleEndian
	le.PutUint32(w.out, size)
	le.PutUint32(w.out[4:], raw)
	w.crc = crc32.Update(crc32.Update(w.crc, castagnoli, w.out[:8]), castagnoli, w.out[chunkHeaderSize:])
	le.PutUint32(w.out[8:], w.crc)
}

// Commit writes the end, makes the file durable and gives it its name. After an error there is no snapshot.
func (w *SnapshotWriter) Commit() error {
	if w.compressor == nil {
		return w.file.err
	}
	w.finish()
	return w.file.commit()
}

// Detach ends a snapshot that is only to be copied elsewhere, in place of Commit. It returns the file, opened once for each
// reader, and removes its name, so the log never knows of it.
func (w *SnapshotWriter) Detach(readers int) (files []vfs.File, err error) {
	if w.compressor == nil {
		return nil, w.file.err
	}
	w.finish()
	for err = w.file.err; err == nil && len(files) < readers; {
		var f vfs.File
		if f, err = w.file.snaps.fs.Open(w.file.name); err == nil {
			files = append(files, f)
		}
	}
	if err = errors.Join(err, w.file.abort()); err != nil {
		for _, f := range files {
			err = errors.Join(err, f.Close())
		}
		return nil, err
	}
	return files, nil
}

// finish writes the end. The file keeps any error.
func (w *SnapshotWriter) finish() {
	defer w.release()
	if err := w.flush(); err == nil {
		le := binary.LittleEndian
		w.out = append(w.out[:0], make([]byte, chunkHeaderSize+snapEndSize)...)
		le.PutUint64(w.out[chunkHeaderSize:], w.total)
		le.PutUint64(w.out[chunkHeaderSize+8:], w.chunks)
		w.frame(0, 0)
		_ = w.file.write(w.out)
	}
}

// Abort removes what was written. After Commit it does nothing.
func (w *SnapshotWriter) Abort() error {
	w.release()
	return w.file.abort()
}

// RawSnapshotWriter takes the bytes of a snapshot file from another member. One goroutine at a time. It ends with Commit or Abort.
type RawSnapshotWriter struct {
	file *partFile
	term uint64
}

// ReceiveSnapshot begins to take a snapshot file that is said to be at index and term. It is found only after Commit. Any goroutine.
func (l *Log) ReceiveSnapshot(index, term uint64) (*RawSnapshotWriter, error) {
	p, err := l.snaps.create(l.snaps.dir, "", index)
	if err != nil {
		return nil, err
	}
	return &RawSnapshotWriter{file: p, term: term}, nil
}

// Write implements io.Writer.
func (w *RawSnapshotWriter) Write(b []byte) (int, error) {
	if err := w.file.write(b); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Commit verifies the whole file, makes it durable and gives it its name. It returns a *CorruptError if the file is not a whole snapshot at
// the expected index and term; then, and after every other error, there is no snapshot.
func (w *RawSnapshotWriter) Commit() error {
	p := w.file
	if p.err == nil {
		var meta *pb.SnapshotMetadata
		if meta, p.err = p.snaps.verify(p.name, p.index); p.err == nil && meta.GetTerm() != w.term {
			p.err = &CorruptError{File: p.name, Reason: fmt.Sprintf("its term is %d, not %d", meta.GetTerm(), w.term)}
		}
	}
	return p.commit()
}

// Abort removes what was written. After Commit it does nothing.
func (w *RawSnapshotWriter) Abort() error { return w.file.abort() }

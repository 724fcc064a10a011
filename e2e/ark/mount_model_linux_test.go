package ark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"strings"
)

// model is a file that is open on one of several mounts, and what it must contain.
type model struct {
	mounts  []*mount
	rand    *rand.Rand
	name    string
	on      *mount
	file    *os.File
	want    []byte
	history []string
}

// runModel applies random operations to a new file, and compares every result with a copy in memory.
func runModel(ctx context.Context, mounts []*mount, seed uint64, operations int) (err error) {
	m := &model{mounts: mounts, rand: rand.New(rand.NewPCG(seed, 0)), name: fmt.Sprint("model-", seed), on: mounts[0]}
	if m.file, err = os.Create(m.on.path(m.name)); err != nil {
		return err
	}
	steps := []func() error{
		m.write, m.write, m.write, m.write, m.read, m.read, m.read, m.read, m.truncate, m.sync, m.append, m.reopen, m.rename,
	}
	for i := 0; i < operations && err == nil; i++ {
		err = errors.Join(steps[m.rand.IntN(len(steps))](), m.checkSize(), ctx.Err())
	}
	if err == nil {
		err = m.reopen()
	}
	if err == nil {
		err = m.compare(0, modelFile)
	}
	if err = errors.Join(err, m.file.Close()); err != nil {
		last := m.history[max(0, len(m.history)-20):]
		return fmt.Errorf("seed %d: %w; the last operations:\n%s", seed, err, strings.Join(last, "\n"))
	}
	return os.Remove(m.on.path(m.name))
}

func (m *model) note(format string, args ...any) {
	m.history = append(m.history, fmt.Sprintf("%d: mount %d: ", len(m.history), m.on.ID)+fmt.Sprintf(format, args...))
}

// span returns a range of any magnitude, often near the end of the file or of a chunk.
func (m *model) span() (off, n int) {
	n = 1 + m.rand.IntN(modelWrite>>m.rand.IntN(16))
	near := []int{m.rand.IntN(modelFile), len(m.want), chunkBytes * m.rand.IntN(3)}[m.rand.IntN(3)]
	return min(max(0, near-m.rand.IntN(n+1)), modelFile-n), n
}

func (m *model) resize(n int) {
	m.want = append(m.want, make([]byte, max(0, n-len(m.want)))...)[:n]
}

// change puts new data into the copy, and returns them.
func (m *model) change(off, n int) []byte {
	m.resize(max(len(m.want), off+n))
	fill(m.want[off:off+n], 1, uint64(len(m.history)), int64(off))
	return m.want[off : off+n]
}

func (m *model) write() error {
	off, n := m.span()
	m.note("write %d bytes at %d", n, off)
	_, err := m.file.WriteAt(m.change(off, n), int64(off))
	return err
}

func (m *model) append() error {
	_, n := m.span()
	n = min(n, modelFile-len(m.want))
	m.note("append %d bytes at %d", n, len(m.want))
	w, err := os.OpenFile(m.on.path(m.name), os.O_WRONLY|os.O_APPEND, 0)
	if err != nil {
		return err
	}
	_, err = w.Write(m.change(len(m.want), n))
	return errors.Join(err, w.Close())
}

func (m *model) read() error { return m.compare(m.span()) }

func (m *model) compare(off, n int) error {
	m.note("read %d bytes at %d", n, off)
	got := make([]byte, n)
	read, err := m.file.ReadAt(got, int64(off))
	if err != nil && err != io.EOF {
		return err
	}
	return sameBytes(got[:read], m.want[min(off, len(m.want)):min(off+n, len(m.want))])
}

func (m *model) truncate() error {
	n, _ := m.span()
	m.note("truncate from %d to %d", len(m.want), n)
	m.resize(n)
	return m.file.Truncate(int64(n))
}

func (m *model) sync() error {
	m.note("fsync")
	return m.file.Sync()
}

func (m *model) reopen() (err error) {
	if err := m.file.Close(); err != nil {
		return err
	}
	m.on = m.mounts[m.rand.IntN(len(m.mounts))]
	m.note("reopen")
	m.file, err = os.OpenFile(m.on.path(m.name), os.O_RDWR, 0)
	return err
}

func (m *model) rename() error {
	old := m.name
	base, _, _ := strings.Cut(old, ".")
	m.name = fmt.Sprintf("%s.%d", base, len(m.history))
	m.note("rename to %s", m.name)
	return os.Rename(m.on.path(old), m.on.path(m.name))
}

func (m *model) checkSize() error {
	info, err := m.file.Stat()
	if err == nil && info.Size() != int64(len(m.want)) {
		err = fmt.Errorf("fstat gives %d bytes, want %d", info.Size(), len(m.want))
	}
	return err
}

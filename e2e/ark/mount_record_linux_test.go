package ark

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
)

// style is how a file is written.
type style int

const (
	sequential style = iota
	scattered        // at random offsets, with overlaps and holes
	appending
	styles
)

func (s style) String() string { return [...]string{"sequential", "random", "appending"}[s] }

// plannedWrite has the data that fill makes for its version and offset.
type plannedWrite struct {
	off, n  int
	version uint64
	syncs   bool // an fsync follows
}

func (w plannedWrite) data() []byte {
	p := make([]byte, w.n)
	fill(p, 1, w.version, int64(w.off))
	return p
}

// record is a writer's own account of a file. Invariant: synced <= begun <= len(plan).
type record struct {
	name   string
	style  style
	plan   []plannedWrite
	begun  int // writes that were started
	synced int // writes that an fsync has confirmed
	length int // that the file had after the failure, or after it was last resumed
}

// newRecord plans the writes of file number n, which gets about so many bytes.
func newRecord(random *rand.Rand, n, bytes int) *record {
	r := &record{style: style(n) % styles}
	r.name = fmt.Sprintf("%d-%v", n, r.style)
	for end := 0; end < bytes; {
		w := plannedWrite{off: end, n: 1 + random.IntN(1<<20), version: uint64(n+1) << 20, syncs: random.IntN(16) == 0}
		if r.style == scattered {
			w.off, w.n, w.version = random.IntN(end+chunkBytes/2), 1+w.n/8, w.version+uint64(len(r.plan))
			if random.IntN(2) == 0 {
				w.off = end + random.IntN(chunkBytes/2)
			}
		}
		r.plan, end = append(r.plan, w), max(end, w.off+w.n)
	}
	r.plan[len(r.plan)-1].syncs = true
	return r
}

// flags are those for opening the file.
func (r *record) flags() int {
	if r.style == appending {
		return os.O_WRONLY | os.O_CREATE | os.O_APPEND
	}
	return os.O_WRONLY | os.O_CREATE
}

// write goes on with the plan until so many writes are done, or one fails.
func (r *record) write(file *os.File, until int) (err error) {
	for r.begun < until && err == nil {
		w := r.plan[r.begun]
		if r.begun++; r.style == scattered {
			_, err = file.WriteAt(w.data(), int64(w.off))
		} else {
			_, err = file.Write(w.data())
		}
		if err == nil && w.syncs {
			if err = file.Sync(); err == nil {
				r.synced = r.begun
			}
		}
	}
	return err
}

// image is the file after so many writes.
func (r *record) image(writes int) (p []byte) {
	for _, w := range r.plan[:writes] {
		p = append(p, make([]byte, max(0, w.off+w.n-len(p)))...)
		copy(p[w.off:], w.data())
	}
	return p
}

// judge says what is wrong with the file after a failure. It has all that was synced, and within its length every byte that
// extended it. Only an unsynced write inside the earlier length may be missing.
func (r *record) judge(got []byte) error {
	want := r.image(r.synced)
	if len(got) < len(want) {
		return fmt.Errorf("%s has %d bytes, but %d were synced", r.name, len(got), len(want))
	}
	for _, w := range r.plan[r.synced:r.begun] {
		earlier := len(want)
		want = append(want, make([]byte, max(0, w.off+w.n-earlier))...)
		for i, b := range w.data() {
			if at := w.off + i; at >= earlier || at < len(got) && got[at] == b {
				want[at] = b
			}
		}
	}
	if err := sameBytes(got, want[:min(len(want), len(got))]); err != nil {
		return fmt.Errorf("%s, after %d writes of which %d were synced: %w", r.name, r.begun, r.synced, err)
	}
	return nil
}

// inspect judges a file after a failure, and notes its length. It returns whether writes were lost.
func (f *fleet) inspect(m *mount, r *record) (lost bool) {
	f.Helper()
	got, err := os.ReadFile(m.path(r.name))
	f.must(err)
	f.must(r.judge(got))
	r.length = len(got)
	return sameBytes(got, r.image(r.begun)) != nil
}

// resume goes on from the file's length as a download does, with a share of what is missing. Of random writes it repeats all
// that were not synced.
func (r *record) resume(m *mount, flag int, share float64) (err error) {
	file, err := os.OpenFile(m.path(r.name), os.O_WRONLY|flag, 0)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, file.Close()) }()
	if r.style == scattered {
		r.begun = r.synced
		return r.write(file, len(r.plan))
	}
	length, err := file.Seek(0, io.SeekEnd)
	whole := r.image(len(r.plan))
	if err != nil || int(length) < r.length || int(length) > len(whole) {
		return errors.Join(err, fmt.Errorf("%s has %d bytes, want %d to %d", r.name, length, r.length, len(whole)))
	}
	rest := whole[length:]
	n, err := file.Write(rest[:int(share*float64(len(rest)))])
	if err == nil && share < 1 {
		r.length = int(length) + n
	}
	return err
}

// expectHole extends a file whose lost writes must be gone by now, looks for them, and cuts it back.
func (f *fleet) expectHole(m *mount, r *record) {
	f.Helper()
	path, end := m.path(r.name), len(r.image(len(r.plan)))
	before, err := os.ReadFile(path)
	f.must(err, os.Truncate(path, int64(end)))
	f.expect(path, append(before, make([]byte, end-len(before))...))
	f.must(os.Truncate(path, int64(len(before))))
}

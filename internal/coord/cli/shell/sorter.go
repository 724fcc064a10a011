package shell

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
)

// Sorter sorts any number of strings in bounded memory: beyond sortBytes it writes sorted runs to a temporary file, and
// merges them in the end. Where no such file can be created, it keeps everything in memory. The zero value is ready.
type Sorter struct {
	limit int // of bytes; 0: sortBytes

	held  []string
	bytes int // of held

	file   *os.File
	noFile bool
	ends   []int64 // of the runs in file
}

// Add adds a string.
func (s *Sorter) Add(text string) error {
	s.held, s.bytes = append(s.held, text), s.bytes+len(text)+stringOverheadBytes
	if s.bytes < cmp.Or(s.limit, sortBytes) || s.noFile {
		return nil
	}
	if s.file == nil {
		f, err := os.CreateTemp("", "gopherwood-sort-")
		if s.noFile = err != nil; s.noFile {
			return nil
		}
		s.file = f
		_ = os.Remove(f.Name()) // so that a kill leaves nothing; Close tries again where this fails
	}
	return s.spill()
}

// spill moves the held strings to the file, as one run.
func (s *Sorter) spill() error {
	slices.Sort(s.held)
	w := bufio.NewWriterSize(s.file, runBufferBytes)
	for _, text := range s.held {
		_, _ = w.Write(binary.AppendUvarint(w.AvailableBuffer(), uint64(len(text)))) // errors stick
		_, _ = w.WriteString(text)
	}
	clear(s.held)
	s.held, s.bytes = s.held[:0], 0
	if err := w.Flush(); err != nil {
		return sortError(err)
	}
	end, err := s.file.Seek(0, io.SeekCurrent)
	s.ends = append(s.ends, end)
	return sortError(err)
}

// Each calls do for all strings in ascending order, until it fails.
func (s *Sorter) Each(do func(text string) error) error {
	if s.file == nil {
		slices.Sort(s.held)
		for _, text := range s.held {
			if err := do(text); err != nil {
				return err
			}
		}
		return nil
	}
	if err := s.spill(); err != nil {
		return err
	}
	var runs []*run
	var start int64
	for _, end := range s.ends {
		if end > start {
			r := &run{in: bufio.NewReaderSize(io.NewSectionReader(s.file, start, end-start), runBufferBytes)}
			if err := r.advance(); err != nil {
				return sortError(err)
			}
			runs = append(runs, r)
		}
		start = end
	}
	return merge(runs, do)
}

// Close removes the temporary file.
func (s *Sorter) Close() {
	if s.file != nil {
		_ = s.file.Close() // nobody reads it any more
		_ = os.Remove(s.file.Name())
	}
}

// sortError does not wrap err, which would give a missing file the exit code of a missing znode.
func sortError(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("cannot sort the listing in a temporary file: %v; set TMPDIR to a directory with enough space", err)
}

// run is a sorted part of the file, and its least string that was not merged yet.
type run struct {
	in   *bufio.Reader
	head string
	buf  []byte
}

func (r *run) advance() error {
	n, err := binary.ReadUvarint(r.in)
	if err != nil {
		return err
	}
	r.buf = slices.Grow(r.buf[:0], int(n))[:n]
	_, err = io.ReadFull(r.in, r.buf)
	r.head = string(r.buf)
	return err
}

// merge calls do for the strings of all runs, in ascending order.
func merge(runs []*run, do func(string) error) error {
	byHead := func(a, b *run) int { return strings.Compare(a.head, b.head) }
	slices.SortFunc(runs, byHead)
	for len(runs) > 0 {
		least := runs[0]
		if err := do(least.head); err != nil {
			return err
		}
		switch err := least.advance(); {
		case errors.Is(err, io.EOF):
			runs = runs[1:]
		case err != nil:
			return sortError(err)
		default: // it moves behind the runs whose heads are now less
			at, _ := slices.BinarySearchFunc(runs[1:], least, byHead)
			copy(runs, runs[1:at+1])
			runs[at] = least
		}
	}
	return nil
}

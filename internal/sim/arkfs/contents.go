package arkfs

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"sync"
)

// resized returns a copy of data that is cut, or padded with zeros.
func resized(data []byte, n int) []byte {
	out := make([]byte, n)
	copy(out, data)
	return out
}

// overwritten returns a copy of data after a write.
func overwritten(data, with []byte, off int) []byte {
	out := resized(data, max(len(data), off+len(with)))
	copy(out[off:], with)
	return out
}

func sameBytes(got, want []byte) error {
	if len(got) != len(want) {
		return fmt.Errorf("length %d, want %d", len(got), len(want))
	}
	if bytes.Equal(got, want) {
		return nil
	}
	i := 0
	for got[i] == want[i] {
		i++
	}
	return fmt.Errorf("%.8x at offset %d, want %.8x", got[i:], i, want[i:])
}

// oneOf returns a judge that accepts only these contents.
func oneOf(candidates ...[]byte) func([]byte) error {
	return func(got []byte) error {
		var all []error
		for _, want := range candidates {
			err := sameBytes(got, want)
			if err == nil {
				return nil
			}
			all = append(all, err)
		}
		return errors.Join(all...)
	}
}

// versions is the history of a file that one goroutine changes while others read it.
type versions struct {
	mu      sync.Mutex
	all     [][]byte
	visible int // the earliest one that a reader may still see
}

// add announces what a change that is about to begin may make of the file.
func (v *versions) add(data ...[]byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.all = append(v.all, data...)
}

// publish notes that all changes have been synced.
func (v *versions) publish(data []byte) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.all, v.visible = append(v.all, data), len(v.all)
}

// beginRead returns the judge of a read of the whole file that begins now. A read is not atomic: each byte may be from
// another version, and is zero where that is too short.
func (v *versions) beginRead() func([]byte) error {
	v.mu.Lock()
	defer v.mu.Unlock()
	first := v.visible
	return func(got []byte) error {
		v.mu.Lock()
		defer v.mu.Unlock()
		all := v.all[first:]
		if !slices.ContainsFunc(all, func(d []byte) bool { return len(d) <= len(got) }) ||
			!slices.ContainsFunc(all, func(d []byte) bool { return len(d) >= len(got) }) {
			return fmt.Errorf("length %d is outside those of the %d possible versions", len(got), len(all))
		}
		for i, b := range got {
			if !slices.ContainsFunc(all, func(d []byte) bool { return i < len(d) && d[i] == b || i >= len(d) && b == 0 }) {
				return fmt.Errorf("%.8x at offset %d is in none of the %d possible versions", got[i:], i, len(all))
			}
		}
		return nil
	}
}

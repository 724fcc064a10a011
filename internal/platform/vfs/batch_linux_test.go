//go:build linux && (amd64 || arm64)

package vfs

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"
)

const batchFileBlocks = 32

// openFilled returns a new handle of a file with batchFileBlocks random blocks, and its contents.
func openFilled(t *testing.T, fsys FS) (File, []byte) {
	t.Helper()
	name, data := filepath.Join(t.TempDir(), "f"), filled(batchFileBlocks*BlockSize)
	must(t, os.WriteFile(name, data, 0o600))
	f, _, err := fsys.OpenLog(name, false)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f, data
}

func blocksAt(first, n int) Read {
	return Read{Bytes: AlignedBuffer(n * BlockSize), Offset: int64(first * BlockSize)}
}

// fetchRandom checks a batch of n reads. Some end beyond the file, and must fail alone.
func fetchRandom(t *testing.T, f File, data []byte, n int) {
	t.Helper()
	r, reads := rand.New(rand.NewPCG(uint64(n), 1)), make([]Read, n)
	for i := range reads {
		reads[i] = blocksAt(r.IntN(batchFileBlocks-2), 1+r.IntN(3))
	}
	if n > 3 {
		reads[0], reads[n/2], reads[n-1] = blocksAt(batchFileBlocks-1, 2), blocksAt(batchFileBlocks, 1), blocksAt(batchFileBlocks-1, 1)
	}
	FetchAll(f, reads, func() {})
	for i, read := range reads {
		want, wantErr := data[read.Offset:min(len(data), int(read.Offset)+len(read.Bytes))], error(nil)
		if len(want) < len(read.Bytes) {
			wantErr = io.EOF
		}
		if read.Err != wantErr || wantErr == nil && !bytes.Equal(read.Bytes, want) {
			t.Errorf("read %d of %d, %d bytes at %d: wrong data or %v, want %v", i, n, len(read.Bytes), read.Offset, read.Err, wantErr)
		}
	}
}

func TestFetchAll(t *testing.T) {
	var directReads atomic.Int64
	f, data := openFilled(t, Refusing(func(call string) error {
		if call == callDirectRead {
			directReads.Add(1)
		}
		return nil
	}))
	for _, n := range []int{0, 1, 2, 9, BatchReads, BatchReads - 1} {
		fetchRandom(t, f, data, n)
	}
	if a, ok := f.(*aioFile); !ok || a.batch.context == 0 {
		openAIO(t, BlockSize) // skips if the system is the cause
		t.Fatal("asynchronous reads were given up")
	}
	directReads.Store(0)
	if fetchRandom(t, f, data, 3); directReads.Load() > 0 {
		t.Errorf("%d complete reads were repeated as plain ones", directReads.Load())
	}
}

func TestFetchAllRefused(t *testing.T) {
	for _, call := range []string{callDirectOpen, callDirectRead, callSetup, callEvent, callSubmit, callNoWait} {
		t.Run(call, func(t *testing.T) {
			t.Parallel() // closing an asynchronous context takes tens of milliseconds
			f, data := openFilled(t, Refusing(func(c string) error {
				if c == call {
					return unix.EPERM
				}
				return nil
			}))
			fetchRandom(t, f, data, BatchReads)
			fetchRandom(t, f, data, 9)
		})
	}
}

// TestFetchAllErrors: the kernel stops submitting at an invalid request. The others are read all the same.
func TestFetchAllErrors(t *testing.T) {
	f, data := openFilled(t, OS())
	for _, bad := range []int{1, 2, 0} {
		reads := []Read{blocksAt(0, 1), blocksAt(1, 1), blocksAt(2, 1)}
		reads[bad].Offset = -BlockSize
		FetchAll(f, reads, func() {})
		for i, r := range reads {
			if (r.Err != nil) != (i == bad) || i != bad && !bytes.Equal(r.Bytes, data[r.Offset:][:BlockSize]) {
				t.Errorf("read %d is invalid; read %d has wrong data or %v", bad, i, r.Err)
			}
		}
		fetchRandom(t, f, data, 9)
	}
	must(t, f.Close())
	reads := []Read{blocksAt(0, 1), blocksAt(1, 1)}
	if FetchAll(f, reads, func() {}); !errors.Is(reads[0].Err, os.ErrClosed) || !errors.Is(reads[1].Err, os.ErrClosed) {
		t.Errorf("a closed file: %v, %v", reads[0].Err, reads[1].Err)
	}
}

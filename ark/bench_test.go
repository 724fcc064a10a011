package ark_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync/atomic"
	"testing"
)

// The benchmarks have three servers with three copies in this process: what is measured is their CPU time and one
// disk.

func BenchmarkWrite(b *testing.B) {
	c := start(b, 3).dial()
	data := some(1, 4<<20)
	b.SetBytes(int64(len(data)))
	f, err := c.Create(b.Context(), "/f", 0)
	if err != nil {
		b.Fatal(err)
	}
	for i := 0; b.Loop(); i++ {
		if i%64 == 0 { // so that the disk has room for any number
			if _, err := f.Seek(0, 0); err != nil {
				b.Fatal(err)
			}
		}
		if _, err := f.Write(data); err != nil {
			b.Fatal(err)
		}
	}
	if err := f.Close(); err != nil {
		b.Fatal(err)
	}
}

func BenchmarkReadAt(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c := start(b, 3).dial()
			const length = 64 << 20
			if err := c.WriteFile(b.Context(), "/f", some(1, length)); err != nil {
				b.Fatal(err)
			}
			f, err := c.Open(b.Context(), "/f")
			if err != nil {
				b.Fatal(err)
			}
			b.SetBytes(int64(size))
			b.SetParallelism(16)
			b.RunParallel(func(pb *testing.PB) {
				p := make([]byte, size)
				for pb.Next() {
					if _, err := f.ReadAt(p, int64(rand.IntN(length/size)*size)); err != nil {
						b.Error(err)
						return
					}
				}
			})
		})
	}
}

func BenchmarkWriteFile(b *testing.B) {
	c := start(b, 3).dial()
	var n atomic.Int64
	data := some(1, 4<<10)
	b.SetParallelism(4)
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			if err := c.WriteFile(b.Context(), fmt.Sprint("/", n.Add(1)), data); err != nil {
				b.Error(err)
				return
			}
		}
	})
}

// BenchmarkRead reads a file in sequence, with buffers of several sizes.
func BenchmarkRead(b *testing.B) {
	for _, size := range []int{4 << 10, 1 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c := start(b, 3).dial()
			const length = 64 << 20
			if err := c.WriteFile(b.Context(), "/f", some(1, length)); err != nil {
				b.Fatal(err)
			}
			b.SetBytes(length)
			p := make([]byte, size)
			for b.Loop() {
				f, err := c.Open(b.Context(), "/f")
				for err == nil {
					_, err = f.Read(p)
				}
				if err != io.EOF {
					b.Fatal(err)
				}
				f.Close()
			}
		})
	}
}

func BenchmarkPut(b *testing.B) {
	for _, size := range []int{4 << 10, 32 << 20} {
		b.Run(fmt.Sprint(size), func(b *testing.B) {
			c, data := start(b, 3).dial(), some(1, size)
			b.SetBytes(int64(size))
			for b.Loop() {
				if _, err := c.Put(b.Context(), "/f", bytes.NewReader(data)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkSmallFile creates, writes and closes a file, and reads it back.
func BenchmarkSmallFile(b *testing.B) {
	c, data := start(b, 3).dial(), some(1, 4<<10)
	for b.Loop() {
		f, err := c.Create(b.Context(), "/f", 0o644)
		if err != nil {
			b.Fatal(err)
		}
		_, err = f.Write(data)
		if err = errors.Join(err, f.Close()); err != nil {
			b.Fatal(err)
		}
		if _, err := c.Get(b.Context(), "/f", io.Discard); err != nil {
			b.Fatal(err)
		}
	}
}

package ark_test

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/test/poll"
)

func TestOpenFileFlags(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		m.must(c.WriteFile(m.ctx, "/f", []byte("abc")))
		for _, tt := range []struct {
			name string
			flag int
			want error
		}{
			{"/none", os.O_RDWR, fs.ErrNotExist},
			{"/none/f", os.O_RDWR | os.O_CREATE, fs.ErrNotExist},
			{"/f/g", os.O_RDWR | os.O_CREATE, syscall.ENOTDIR},
			{"/f", os.O_RDWR | os.O_CREATE | os.O_EXCL | os.O_TRUNC, fs.ErrExist},
			{"/", os.O_RDONLY, syscall.EISDIR},
			{"/", os.O_RDWR | os.O_CREATE, syscall.EISDIR},
			{"/f", os.O_RDONLY | os.O_TRUNC, fs.ErrInvalid},
			{"/f", os.O_WRONLY | os.O_RDWR, fs.ErrInvalid},
			{"/f", os.O_RDWR | os.O_SYNC, fs.ErrInvalid},
		} {
			if _, err := c.OpenFile(m.ctx, tt.name, tt.flag, 0o644); !errors.Is(err, tt.want) {
				t.Errorf("%s with flags %#x: %v, want %v", tt.name, tt.flag, err, tt.want)
			}
		}

		f := m.open(c, "/f", os.O_WRONLY|os.O_CREATE)
		m.fails(second(f.Read(make([]byte, 1))), fs.ErrInvalid)
		m.must(errors.Join(second(f.Write([]byte("X"))), f.Close()))
		m.has(c, "/f", []byte("Xbc"))

		f = m.open(c, "/f", os.O_RDWR|os.O_APPEND)
		m.fails(second(f.WriteAt([]byte("Y"), 0)), fs.ErrInvalid)
		m.must(errors.Join(second(f.Write([]byte("d"))), f.Close()))
		m.has(c, "/f", []byte("Xbcd"))

		before, _ := m.ask(wire.Query{Path: "/f"})
		f = m.open(c, "/f", os.O_WRONLY|os.O_CREATE|os.O_TRUNC)
		m.must(errors.Join(second(f.WriteAt([]byte("Z"), 2)), f.Close()))
		m.has(c, "/f", []byte("\x00\x00Z"))
		if after, _ := m.ask(wire.Query{Path: "/f"}); after.ID != before.ID {
			t.Error("O_TRUNC replaces the file")
		}

		f, err := c.OpenFile(m.ctx, "/g", os.O_RDONLY|os.O_CREATE, 0o640)
		m.must(err)
		m.fails(second(f.Write([]byte("X"))), fs.ErrInvalid)
		m.fails(f.Truncate(1), fs.ErrInvalid)
		poll.Until(m, "the reader is no writer", func() bool {
			a, _ := m.ask(wire.Query{Path: "/g"})
			return a.Writers() == 0 && a.Mode == 0o640
		})
		m.must(f.Close())
	})
}

func TestExclusiveCreate(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		var winners atomic.Int32
		var all sync.WaitGroup
		for i := range 4 {
			c, _ := m.client()
			all.Go(func() {
				if _, err := c.OpenFile(m.ctx, "/one", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); err == nil {
					winners.Add(1)
				} else if !errors.Is(err, fs.ErrExist) {
					t.Error(err)
				}
				f, err := c.OpenFile(m.ctx, "/shared", os.O_WRONLY|os.O_CREATE, 0o644)
				if err == nil {
					err = errors.Join(second(f.WriteAt([]byte{'a' + byte(i)}, int64(i))), f.Close())
				}
				if err != nil {
					t.Error(err)
				}
			})
		}
		if all.Wait(); winners.Load() != 1 {
			t.Errorf("%d clients have created the file", winners.Load())
		}
		c, _ := m.client()
		m.has(c, "/shared", []byte("abcd"))
	})
}

func TestAppendFromTwoClients(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		var want [2][]string
		var all sync.WaitGroup
		for who, c := range []*ark.Client{a, b} {
			f := m.open(c, "/log", os.O_WRONLY|os.O_CREATE|os.O_APPEND)
			all.Go(func() {
				var err error
				for i := range 20 {
					record := fmt.Sprintln(who, i, strings.Repeat("x", i*i*smallChunk/300))
					want[who], err = append(want[who], record), errors.Join(err, second(f.Write([]byte(record))))
				}
				if err = errors.Join(err, f.Close()); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
		data, err := a.ReadFile(m.ctx, "/log")
		m.must(err)
		got := map[byte][]string{}
		for line := range bytes.Lines(data) {
			got[line[0]] = append(got[line[0]], string(line))
		}
		if len(got) != 2 || !slices.Equal(got['0'], want[0]) || !slices.Equal(got['1'], want[1]) {
			t.Errorf("records are lost, torn or out of order: %d and %d of 20, in %d bytes", len(got['0']), len(got['1']), len(data))
		}
	})
}

func TestRenameNoReplace(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		m.must(errors.Join(c.WriteFile(m.ctx, "/a", []byte("a")), c.Mkdir(m.ctx, "/d", 0o755), c.WriteFile(m.ctx, "/d/b", []byte("b"))))
		m.fails(c.RenameNoReplace(m.ctx, "/a", "/d/b"), fs.ErrExist)
		m.fails(c.RenameNoReplace(m.ctx, "/a", "/none/b"), fs.ErrNotExist)
		m.must(c.RenameNoReplace(m.ctx, "/a", "/d/a"))
		m.fails(c.RenameNoReplace(m.ctx, "/a", "/c"), fs.ErrNotExist)
		m.has(c, "/d/a", []byte("a"))
		m.has(c, "/d/b", []byte("b"))
	})
}

// A file that stayed open would never give its space back.
func TestOpenThatTimedOutLeavesNothingOpen(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, link := m.client()
		m.must(c.WriteFile(m.ctx, "/f", nil))
		writers := func(name string) uint32 {
			a, _ := m.ask(wire.Query{Path: name})
			return a.Writers()
		}
		for name, open := range map[string]func(string) (*ark.File, error){
			"/f": func(name string) (*ark.File, error) { return c.Edit(m.ctx, name) },
			"/g": func(name string) (*ark.File, error) { return c.Create(m.ctx, name, 0o644) },
		} {
			link.losesReplies.Store(true)
			_, err := open(name)
			if m.fails(err, ark.ErrUnknown); writers(name) != 1 {
				t.Fatalf("%s has %d writers; the command should have been applied once", name, writers(name))
			}
			link.losesReplies.Store(false)
			poll.Until(m, name+" is closed", func() bool { return writers(name) == 0 })
		}
	})
}

func TestStatFS(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		c, _ := m.client()
		empty, err := c.StatFS(m.ctx)
		if m.must(err); empty.Files != 1 || empty.Free == 0 || empty.Free > empty.Total || empty.Total > 1<<30 {
			t.Fatalf("%+v", empty)
		}
		const size = 16 * smallChunk
		m.must(c.WriteFile(m.ctx, "/f", some(1, size)))
		poll.Until(m, "the file counts", func() bool {
			s, err := c.StatFS(m.ctx)
			return err == nil && s.Files == 2 && s.Total-s.Free >= size
		})
	})
}

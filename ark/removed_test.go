package ark_test

import (
	"bytes"
	"errors"
	"io"
	"os"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// purge removes the chunks of files at once, without the metadata servers.
func (f *cluster) purge(ids ...namespace.Inode) {
	f.Helper()
	c := routing.New(f.Addrs(), &wire.Dialer{Dial: f.Configs[0].Env.Dial})
	defer c.Close()
	if err := c.Refresh(f.Context()); err != nil {
		f.Fatal(err)
	}
	now, _ := c.Cluster()
	for i := range now.Chains {
		if _, err := c.Server(now.Chains[i].Head().Slot().Server()).Call(f.Context(), wire.KindPurge, &wire.PurgeRequest{Chain: uint32(i), Inodes: ids}, nil, nil, nil); err != nil {
			f.Fatal(err)
		}
	}
}

// TestRemovedWhileRead: an open file outlives its name, and is collected after it is closed.
func TestRemovedWhileRead(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		a, b := m.twoClients()
		data := some(1, 3*smallChunk)
		for _, name := range []string{"/removed", "/replaced", "/unread"} {
			f := m.open(a, name, os.O_WRONLY|os.O_CREATE)
			m.must(errors.Join(second(f.Write(data)), f.Close()))
		}
		files := []*ark.File{m.open(b, "/removed", os.O_RDONLY), m.open(b, "/replaced", os.O_RDONLY)}
		m.must(m.open(a, "/new", os.O_WRONLY|os.O_CREATE).Close())
		m.must(errors.Join(a.Remove(m.ctx, "/removed"), a.Rename(m.ctx, "/new", "/replaced"), a.Remove(m.ctx, "/unread")))
		m.awaitFiles(a, 4) // the collector has come for /unread
		for _, f := range files {
			if got, err := io.ReadAll(f); err != nil || !bytes.Equal(got, data) {
				t.Errorf("%s: %d bytes, %v", f.Name(), len(got), err)
			}
			m.must(f.Close())
		}
		m.awaitFiles(a, 2)
	})
}

// TestCollectedWhileRead: what a reader could not pin is not taken for zeros, or for lost data.
func TestCollectedWhileRead(t *testing.T) {
	inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
		reader, link := m.client()
		c, _ := m.client()
		m.must(c.WriteFile(m.ctx, "/f", some(1, 1000)))
		f := m.open(reader, "/f", os.O_RDONLY)
		link.losesRequests.Store(true)
		m.must(c.Remove(m.ctx, "/f"))
		m.awaitFiles(c, 1)
		link.losesRequests.Store(false)
		m.fails(second(f.ReadAt(make([]byte, 1000), 0)), ark.ErrRemoved)
	})
}

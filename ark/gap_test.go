package ark_test

import (
	"bytes"
	"context"
	"net"
	"os"
	"slices"
	"testing"
	"time"

	"gopherwood/ark"
)

// doomed are data that a corruptingConn never delivers intact.
const doomed = "[doomed]"

type corruptingConn struct{ net.Conn }

func (c corruptingConn) Write(p []byte) (int, error) {
	return c.Conn.Write(bytes.ReplaceAll(p, []byte(doomed), make([]byte, len(doomed))))
}

func (m *memoryCluster) corruptingClient() *ark.Client {
	m.Helper()
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := m.connect(ctx, addr)
		if err != nil {
			return nil, err
		}
		return corruptingConn{conn}, nil
	}
	c, err := dialAsRoot(m.ctx, ark.Config{Servers: m.Addrs(), Dial: dial, Timeout: 2 * time.Second})
	m.must(err)
	m.Cleanup(func() { c.Close() })
	return c
}

// TestFileEndsBeforeTheLostChunk: the chunks after it are acknowledged, and must not appear when the file is extended.
func TestFileEndsBeforeTheLostChunk(t *testing.T) {
	const synced, gap = smallChunk, 2 * smallChunk
	data := slices.Concat(some(1, gap), bytes.Repeat([]byte(doomed), smallChunk/len(doomed)), some(2, 2*smallChunk))
	for name, leave := range map[string]func(*memoryCluster, *ark.Client, *ark.File){
		"file is closed":  func(m *memoryCluster, _ *ark.Client, f *ark.File) { m.fails(f.Close(), ark.ErrUnknown) },
		"file stays open": func(m *memoryCluster, _ *ark.Client, f *ark.File) { m.fails(f.Sync(), ark.ErrUnknown) },
		"session ends":    func(_ *memoryCluster, c *ark.Client, _ *ark.File) { c.Close() },
	} {
		t.Run(name, func(t *testing.T) {
			inMemory(t, 1, func(t *testing.T, m *memoryCluster) {
				c := m.corruptingClient()
				f := m.open(c, "/f", os.O_WRONLY|os.O_CREATE)
				_, err := f.Write(data[:synced])
				m.must(err)
				m.must(f.Sync())
				_, err = f.Write(data[synced:])
				m.must(err)
				time.Sleep(time.Second)
				leave(m, c, f)
				time.Sleep(3 * time.Second)

				other, _ := m.client()
				got, err := other.ReadFile(m.ctx, "/f")
				if err != nil || len(got) < synced || len(got) > gap || !bytes.HasPrefix(data, got) {
					t.Fatalf("%d bytes, %v; want the first %d to %d", len(got), err, synced, gap)
				}
				next := m.open(other, "/f", os.O_WRONLY)
				_, err = next.WriteAt([]byte{1}, int64(len(data)))
				m.must(err)
				m.must(next.Close())
				m.has(other, "/f", slices.Concat(got, make([]byte, len(data)-len(got)), []byte{1}))
				f.Close()
			})
		})
	}
}

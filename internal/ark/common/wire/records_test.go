package wire

import (
	"bytes"
	"context"
	"log/slog"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"

	"gopherwood/internal/platform/certs/certtest"
)

// countedConn counts the writes to a connection.
type countedConn struct {
	net.Conn
	writes *atomic.Int64
}

func (c countedConn) Write(b []byte) (int, error) {
	c.writes.Add(1)
	return c.Conn.Write(b)
}

func TestTLSRecordsShareWrites(t *testing.T) {
	dir, authority := t.TempDir(), certtest.NewAuthority(t, "ca")
	cert, key := authority.Issue(t, certtest.Leaf{Name: "both"}).Files(t, dir, "both")
	source, err := Certs(cert, key, authority.File(t, dir, "ca"), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(source.Close)
	addr, _ := serve(t, &Server{Serve: echo, TLS: source})
	var writes atomic.Int64
	l := link(t, addr, &Dialer{TLS: source, Dial: func(ctx context.Context, addr string) (net.Conn, error) {
		c, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		return countedConn{c, &writes}, err
	}})
	random := rand.NewChaCha8([32]byte{1})
	for _, size := range []int{1, recordBytes, recordBytes + 1, SmallBytes, recordBatchBytes, 4<<20 + 1, 100} {
		data, into := make([]byte, size), make([]byte, size)
		_, _ = random.Read(data)
		if _, err := l.Call(t.Context(), KindWrite, &note{Bytes: size}, data, &note{}, into); err != nil {
			t.Fatalf("%d bytes: %v", size, err)
		}
		if !bytes.Equal(into, data) {
			t.Fatalf("%d bytes have changed in transit", size)
		}
	}
	before := writes.Load()
	if _, err := l.Call(t.Context(), KindWrite, &note{}, make([]byte, SmallBytes), &note{}, nil); err != nil {
		t.Fatal(err)
	}
	if n := writes.Load() - before; n >= SmallBytes/recordBytes {
		t.Errorf("%d writes for %d records", n, SmallBytes/recordBytes)
	}
}

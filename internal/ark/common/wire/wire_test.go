package wire

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/platform/buffer"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
)

// note is a record for tests.
type note struct {
	Text  string `cbor:"1,keyasint,omitempty"`
	Bytes int    `cbor:"2,keyasint,omitempty"`
}

// serve starts a server, and returns its address and what stops it.
func serve(t testing.TB, s *Server) (addr string, stop func()) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return l.Addr().String(), serveOn(t, s, l)
}

func serveOn(t testing.TB, s *Server, l net.Listener) func() {
	if s.Logger == nil {
		s.Logger = slog.New(slog.DiscardHandler)
	}
	over := make(chan error, 1)
	go func() { over <- s.Listen(l) }()
	stop := sync.OnceFunc(func() {
		l.Close()
		s.Close()
		if err := <-over; err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(stop)
	return stop
}

// echo responds with what it received, at the requested length.
func echo(r *Request) {
	n := &note{}
	if err := r.Decode(n); err != nil {
		r.Refuse(err)
		return
	}
	if n.Text == "no" {
		r.Drop()
		r.Refuse(Refused(NotReady, "not now"))
		return
	}
	go func() {
		data := buffer.Get(n.Bytes)
		for at := 0; at < len(data); {
			at += copy(data[at:], r.Data)
		}
		r.Drop()
		r.Reply(n, data, func() { buffer.Put(data) })
	}()
}

func link(t testing.TB, addr string, d *Dialer) *Link {
	l := NewLink(addr, d)
	t.Cleanup(l.Close)
	return l
}

// TestResponsesMatchRequests: each request gets its own response, at any size and concurrency.
func TestResponsesMatchRequests(t *testing.T) {
	addr, _ := serve(t, &Server{Serve: echo})
	l := link(t, addr, &Dialer{})
	var wg sync.WaitGroup
	for who := range 32 {
		wg.Go(func() {
			r := rand.New(rand.NewPCG(uint64(who), 1))
			for i := range 40 {
				data := make([]byte, 1+r.IntN(1<<r.IntN(19)))
				for k := range data {
					data[k] = byte(who + i + k)
				}
				into := make([]byte, r.IntN(1<<r.IntN(19)))
				want := note{fmt.Sprint(who, " ", i), r.IntN(len(into) + 1)}
				var got note
				n, err := l.Call(t.Context(), KindRead, &want, data, &got, into)
				if err != nil || got != want || n != want.Bytes {
					t.Errorf("%d bytes, %+v, %v; want %+v", n, got, err, want)
					return
				}
				for at := 0; at < n; at += len(data) {
					if k := min(len(data), n-at); !bytes.Equal(into[at:at+k], data[:k]) {
						t.Errorf("%+v: other data at %d", want, at)
						return
					}
				}
			}
		})
	}
	wg.Wait()
}

// TestRefusals: a refusal is an ordinary response, and does not affect other calls.
func TestRefusals(t *testing.T) {
	addr, _ := serve(t, &Server{Serve: echo})
	l := link(t, addr, &Dialer{})
	for _, size := range []int{10, 1 << 20} {
		data := make([]byte, size)
		for _, tt := range []struct {
			ask  any
			want Refusal
		}{{&note{Text: "no"}, Refusal{Code: NotReady, Text: "not now"}}, {"no record", Refusal{Code: Unknown}}} {
			var got *Refusal
			_, err := l.Call(t.Context(), KindWrite, tt.ask, data, &note{}, nil)
			if !errors.As(err, &got) || got.Code != tt.want.Code || !strings.Contains(got.Text, tt.want.Text) {
				t.Errorf("%v with %d bytes: %v", tt.ask, size, err)
			}
		}
		if _, err := l.Call(t.Context(), KindWrite, &note{}, data, &note{}, nil); err != nil {
			t.Errorf("after refusals: %v", err)
		}
		var refusal *Refusal // the answer has more data than the caller takes
		if _, err := l.Call(t.Context(), KindWrite, &note{Bytes: size + 1}, data, &note{}, make([]byte, size)); err == nil || errors.As(err, &refusal) {
			t.Errorf("too many data: %v", err)
		}
		if _, err := l.Call(t.Context(), KindWrite, &note{Bytes: size}, data, &note{}, make([]byte, size)); err != nil {
			t.Errorf("after too many data: %v", err)
		}
	}
}

// TestServerRestart: calls in flight fail when a server stops, and later ones reach its replacement.
func TestServerRestart(t *testing.T) {
	asked := make(chan struct{}, 2)
	addr, stop := serve(t, &Server{Serve: func(*Request) { asked <- struct{}{} }}) // it never answers
	l := link(t, addr, &Dialer{})
	errs := make(chan error, 2)
	for _, size := range []int{10, 1 << 20} {
		go func() {
			_, err := l.Call(t.Context(), KindWrite, nil, make([]byte, size), nil, nil)
			errs <- err
		}()
		<-asked
	}
	stop()
	var refusal *Refusal
	for range 2 {
		if err := <-errs; err == nil || errors.As(err, &refusal) {
			t.Errorf("who waited got %v", err)
		}
	}
	again, err := net.Listen("tcp", addr)
	if err != nil {
		t.Skip(err) // another process has taken the port
	}
	serveOn(t, &Server{Serve: echo}, again)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Scale(5*time.Second))
	defer cancel()
	for _, size := range []int{10, 1 << 20} {
		poll.NoError(t, "the link reconnects", func() error { // it remembers for a moment that the dial failed
			_, err := l.Call(ctx, KindWrite, &note{}, make([]byte, size), &note{}, nil)
			return err
		})
	}
}

// TestCancel: a cancelled call returns at once. A late response does not touch its buffers, and other calls continue.
func TestCancel(t *testing.T) {
	held := make(chan *Request, 2)
	addr, _ := serve(t, &Server{Serve: func(r *Request) {
		if r.Kind == KindRead {
			held <- r
		} else {
			echo(r)
		}
	}})
	l := link(t, addr, &Dialer{})
	for _, size := range []int{10, 1 << 20} {
		ctx, cancel := context.WithCancel(t.Context())
		into, over := make([]byte, size), make(chan error)
		go func() {
			_, err := l.Call(ctx, KindRead, nil, nil, nil, into)
			over <- err
		}()
		r := <-held
		cancel()
		if err := <-over; err == nil {
			t.Error("an answer that nobody gave")
		}
		r.Reply(nil, bytes.Repeat([]byte{1}, size), nil)
		if _, err := l.Call(t.Context(), KindWrite, &note{Bytes: size}, []byte{2}, &note{}, make([]byte, size)); err != nil {
			t.Errorf("after somebody gave up: %v", err)
		}
		if bytes.IndexByte(into, 1) >= 0 {
			t.Error("a late answer has been written to memory that is the caller's again")
		}
	}
}

// TestWrongProtocol: a peer with another protocol is disconnected, and does no harm.
func TestWrongProtocol(t *testing.T) {
	addr, _ := serve(t, &Server{Serve: echo})
	l := link(t, addr, &Dialer{})
	frame := func(head, data uint32, rest string) string {
		b := binary.LittleEndian.AppendUint32([]byte(preamble), head)
		return string(binary.LittleEndian.AppendUint32(b, data)) + rest
	}
	for what, text := range map[string]string{
		"http":            "GET / HTTP/1.1\r\nHost: x\r\n\r\n",
		"a later version": "ark\x02",
		"an empty head":   frame(0, 0, ""),
		"a huge head":     frame(MaxHeadBytes+1, 0, ""),
		"huge data":       frame(2, MaxDataBytes+1, "\x20\x01"),
		"a bad number":    frame(3, 0, "\x20\xff\xff"),
	} {
		c, err := net.Dial("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		if err := c.SetDeadline(time.Now().Add(handshakeTimeout - time.Second)); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(c, text); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if b, err := io.ReadAll(c); len(b) > 0 || errors.Is(err, context.DeadlineExceeded) || isTimeout(err) {
			t.Errorf("%s: answered by %q, %v", what, b, err)
		}
		c.Close()
	}
	if _, err := (&http.Client{Timeout: 4 * time.Second}).Get("http://" + addr); err == nil {
		t.Error("a browser got an answer")
	}
	if _, err := l.Call(t.Context(), KindWrite, &note{}, []byte{1}, &note{}, nil); err != nil {
		t.Errorf("after strangers: %v", err)
	}
}

func isTimeout(err error) bool {
	var n net.Error
	return errors.As(err, &n) && n.Timeout()
}

// TestTLS: both sides must present a certificate signed by the CA.
func TestTLS(t *testing.T) {
	dir := t.TempDir()
	source := func(name string, by *certtest.Authority) *certs.Source {
		cert, key := by.Issue(t, certtest.Leaf{Name: name}).Files(t, dir, name)
		s, err := Certs(cert, key, by.File(t, dir, name+"-ca"), slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Close)
		return s
	}
	ours, theirs := certtest.NewAuthority(t, "ours"), certtest.NewAuthority(t, "theirs")
	addr, _ := serve(t, &Server{Serve: echo, TLS: source("server", ours)})
	for _, tt := range []struct {
		name string
		tls  *certs.Source
		why  string // it is refused
	}{
		{"ours", source("client", ours), ""}, {"another authority's", source("other", theirs), "it is not signed by a CA in the trust store (CN=server)"},
		{"no certificate", nil, "the server may require TLS"},
	} {
		l := link(t, addr, &Dialer{TLS: tt.tls})
		for _, size := range []int{10, 1 << 20} {
			if _, err := l.Call(t.Context(), KindWrite, &note{Bytes: size}, make([]byte, size), &note{}, make([]byte, size)); (err == nil) != (tt.why == "") || err != nil && size == 10 && !strings.Contains(err.Error(), tt.why) {
				t.Errorf("%s, %d bytes: %v", tt.name, size, err)
			}
		}
	}
}

// pipes is a listener for connections within the process.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}
func (p pipes) Close() error { close(p); return nil }
func (pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) dial() net.Conn {
	here, there := net.Pipe()
	p <- there
	return here
}

// TestFrozenClient: a client that stalls in the middle of its data does not hold memory that others need.
func TestFrozenClient(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, room := make(pipes), make(chan struct{}, 1)
		serveOn(t, &Server{Serve: echo, Admit: func(ctx context.Context, _ Kind, _ int) (func(), error) {
			select {
			case room <- struct{}{}:
				return func() { <-room }, nil
			case <-ctx.Done():
				return nil, ctx.Err()
			}
		}}, l)
		request := append([]byte(preamble), appendHead(nil, KindWrite, 1, &note{}, 100_000)...)
		frozen, other := l.dial(), l.dial()
		defer frozen.Close()
		defer other.Close()
		if _, err := frozen.Write(append(request, make([]byte, 1000)...)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		go func() { _, _ = other.Write(append(request, make([]byte, 100_000)...)) }() // the answer says whether it came
		if err := other.SetReadDeadline(time.Now().Add(2 * stallTimeout)); err != nil {
			t.Fatal(err)
		}
		if f, err := newReader(other).next(); err != nil || f.kind != kindResponse {
			t.Errorf("the other one has to wait: %v", err)
		}
	})
}

func TestStalledConnectionIsLogged(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		l, log := make(pipes), &strings.Builder{}
		stop := serveOn(t, &Server{Serve: echo, Logger: slog.New(slog.NewTextHandler(log, nil))}, l)
		for _, request := range [][]byte{nil, appendHead(nil, KindWrite, 1, &note{}, 100_000)} { // idle, and stalled
			c := l.dial()
			defer c.Close()
			if _, err := c.Write(append([]byte(preamble), request...)); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(2 * stallTimeout)
		if stop(); strings.Count(log.String(), "made no progress") != 1 {
			t.Errorf("want one line: %s", log)
		}
	})
}

package wire

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// soon fails the test unless an event happens in time.
func soon(t *testing.T, what string, happens <-chan struct{}) {
	t.Helper()
	select {
	case <-happens:
	case <-time.After(poll.Scale(5 * time.Second)):
		t.Fatal("not " + what)
	}
}

// TestSentCallbackRunsAfterClose: every sent callback runs, also for frames queued while the connection ended.
func TestSentCallbackRunsAfterClose(t *testing.T) {
	here, there := net.Pipe()
	o := newOutbox(here)
	over := make(chan struct{})
	go func() { o.run(); close(over) }()
	var back []chan struct{}
	for range 3 {
		sent := make(chan struct{})
		back = append(back, sent)
		o.add(kindResponse, 1, nil, func() { close(sent) })
		if _, err := there.Read(make([]byte, 1)); err != nil { // the first one is on its way, and stays there
			t.Fatal(err)
		}
	}
	there.Close()
	soon(t, "ended", over)
	for _, sent := range back {
		soon(t, "given back", sent)
	}
}

// TestOneConnection: concurrent callers share one dial.
func TestOneConnection(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var made atomic.Int32
	s := &Server{Logger: slog.New(slog.DiscardHandler), Serve: func(r *Request) { r.Reply(nil, nil, nil) }}
	go func() { _ = s.Listen(counting{l, &made}) }()
	defer s.Close()
	defer l.Close()
	link := NewLink(l.Addr().String(), &Dialer{})
	defer link.Close()
	var wg sync.WaitGroup
	for range 200 {
		wg.Go(func() {
			if _, err := link.Call(t.Context(), KindQuery, nil, nil, nil, nil); err != nil {
				t.Error(err)
			}
		})
	}
	wg.Wait()
	if n := made.Load(); n != 1 {
		t.Errorf("%d connections", n)
	}
}

// counting counts connections.
type counting struct {
	net.Listener
	made *atomic.Int32
}

func (c counting) Accept() (net.Conn, error) {
	conn, err := c.Listener.Accept()
	if err == nil {
		c.made.Add(1)
	}
	return conn, err
}

// overdue is a context whose deadline has passed, and whose timer has yet to fire.
type overdue struct{ context.Context }

func (overdue) Deadline() (time.Time, bool) { return time.Unix(1, 0), true }

// TestOneCallersDeadline: a caller that has run out of time does not make the next one fail.
func TestOneCallersDeadline(t *testing.T) {
	addr, _ := serve(t, &Server{})
	l := link(t, addr, &Dialer{})
	if _, err := l.Call(overdue{t.Context()}, KindWrite, &note{}, make([]byte, SmallBytes+1), nil, nil); !errors.Is(err, ErrNotSent) {
		t.Fatal("connected after the deadline")
	}
	if _, err := l.Call(t.Context(), kindPing, nil, nil, nil, nil); err != nil {
		t.Error(err)
	}
}

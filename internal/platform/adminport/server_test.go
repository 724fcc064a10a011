package adminport

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"
)

// TestFull: idle connections give way to a new one, the oldest first, and busy ones do not.
func TestFull(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	entered, release := make(chan struct{}), make(chan struct{})
	s := NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { entered <- struct{}{}; <-release }), 2, time.Hour, slog.New(slog.DiscardHandler))
	defer s.Close()
	go func() { _ = s.Serve(Listener{Listener: l}) }() // until it is closed
	dial := func(request string) net.Conn {
		nc, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { nc.Close() })
		_ = nc.SetDeadline(time.Now().Add(headerTimeout / 2)) // it is open
		_, _ = io.WriteString(nc, request)                    // a reader sees what was wrong
		return nc
	}
	wantClosed := func(what string, nc net.Conn) {
		if _, err := nc.Read(make([]byte, 1)); err != io.EOF {
			t.Errorf("%s: %v", what, err)
		}
	}
	const get = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	first := dial(get)
	<-entered
	idle, second := dial(""), dial(get)
	<-entered
	wantClosed("the idle one", idle)
	wantClosed("one beyond the busy ones", dial(""))
	close(release)
	for _, nc := range []net.Conn{first, second} {
		if _, err := http.ReadResponse(bufio.NewReader(nc), nil); err != nil {
			t.Errorf("a busy one: %v", err)
		}
	}
}

func TestFullPortIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	s := NewServer(nil, 1, time.Hour, slog.New(slog.NewTextHandler(&log, nil)))
	for _, want := range []int{0, 1, 1} {
		nc, _ := net.Pipe()
		if s.ConnState(nc, http.StateNew); strings.Count(log.String(), "is full") != want {
			t.Errorf("want %d warnings: %s", want, &log)
		}
	}
}

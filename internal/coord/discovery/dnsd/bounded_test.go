package dnsd

import (
	"log/slog"
	"net"
	"strings"
	"testing"
)

// backlog is a listener that closes after some connections.
type backlog struct {
	net.Listener
	left int
}

func (b *backlog) Accept() (net.Conn, error) {
	if b.left--; b.left < 0 {
		return nil, net.ErrClosed
	}
	nc, _ := net.Pipe()
	return nc, nil
}

func TestFullPortIsLoggedOnce(t *testing.T) {
	var log strings.Builder
	b := bounded{Listener: &backlog{left: 3}, room: make(chan struct{}), log: slog.New(slog.NewTextHandler(&log, nil))}
	if _, err := b.Accept(); err == nil || strings.Count(log.String(), "too many") != 1 {
		t.Errorf("%v; want one warning: %s", err, &log)
	}
}

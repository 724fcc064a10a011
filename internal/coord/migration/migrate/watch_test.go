package migrate

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/test/virtualtime"
)

// TestWatch: a server that was seen to stop counts as down until it accepts a connection again.
func TestWatch(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var answer atomic.Pointer[error]
		say := func(err error) { answer.Store(&err) }
		w := NewWatch(t.Context(), Network{Dial: func(context.Context, string) (net.Conn, error) {
			nc, _ := net.Pipe()
			return nc, *answer.Load()
		}})
		defer w.Close()
		l := member.Line{ID: 1, Host: "127.0.0.1", PeerPort: 2888, ClientPort: 2181}
		say(syscall.ECONNREFUSED)
		w.Begin(member.Lines{1: l, 2: l}, map[uint64]bool{2: true})
		if other := (member.Line{ID: 2}); !w.IsDown(other) {
			t.Error("one that is said to be gone is not")
		}
		for i, step := range []struct {
			answer error
			gone   bool
		}{
			{syscall.ECONNREFUSED, false}, // a firewall may do that
			{errors.New("i/o timeout"), false},
			{nil, false},
			{syscall.ECONNREFUSED, true},
			{errors.New("no route to host"), true},
			{nil, false},
			{errors.New("i/o timeout"), false},
		} {
			say(step.answer)
			for range 3 { // the state is reached soon, and is stable
				time.Sleep(watchSeldom + time.Millisecond) // on the fake clock: it has probed since
				if w.IsDown(l) != step.gone {
					t.Errorf("step %d, %v: down %t", i, step.answer, !step.gone)
				}
			}
		}
	})
}

package watchdog

import (
	"cmp"
	"context"
	"encoding/gob"
	"os"
	"syscall"
	"time"
)

// leash is the caller's side of a running watchdog.
type leash struct {
	*Job
	dog     *os.Process
	orders  *gob.Encoder
	stopped instant // when the order to stop was first given; 0: not yet
}

// send sends a message, and wakes the watchdog in case somebody has suspended it. If it is dead, its reports end.
func (l *leash) send(message any) {
	_ = l.dog.Signal(syscall.SIGCONT)
	_ = l.orders.Encode(message)
}

func (l *leash) stop() {
	l.stopped = cmp.Or(l.stopped, now())
	l.send(order{Stop: true})
}

// follow gives orders until the watchdog has exited, and returns its last report.
func (l *leash) follow(ctx context.Context, signals <-chan os.Signal, reports <-chan report) (last report) {
	var renew <-chan time.Time
	if l.Lease != nil {
		renew = time.Tick(max(l.Grace/renewalsPerGrace, time.Millisecond))
	}
	for over := ctx.Done(); ; {
		select {
		case r, ok := <-reports:
			if !ok {
				return last
			}
			l.react(last, r)
			last = r
		case s := <-signals:
			n, _ := s.(syscall.Signal)
			l.send(order{Signal: n})
		case <-renew:
			l.send(order{Lease: l.leaseEnd()})
		case <-over:
			over = nil
			l.stop()
		}
	}
}

// react acts on what is new in a report.
func (l *leash) react(before, r report) {
	if r.Denied && !before.Denied {
		l.warn("the command has to stop, and this program may not stop it: it runs for another user")
	}
	if r.Ended && !before.Ended {
		if l.Ended != nil {
			l.Ended()
		}
		l.stop()
	}
}

// takeOver stops the processes of a watchdog that has died, and reports whether they are gone.
func (l *leash) takeOver(orphans *tree) bool {
	from := cmp.Or(l.stopped, now())
	if l.Lease != nil {
		from = min(from, l.leaseEnd())
	}
	orphans.terminate()
	return orphans.finish(from+l.Grace, orphans.isEmpty)
}

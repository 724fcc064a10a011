package server

import (
	"io"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// confirm tells the delayed barriers that a majority has confirmed them. They stay unapplied, as behind a saturated link.
func (p *partitioned) confirm() {
	for _, one := range p.pending {
		if c, ok := one.w.(interface{ Confirmed() }); ok {
			c.Confirmed()
		}
	}
	p.pending = nil
}

// TestLaggingServerKeepsIdleClient: no barrier is applied any more, and they are confirmed for a while. The session's
// timeout is 10 s. Without a confirmation the server lets go after half of that.
func TestLaggingServerKeepsIdleClient(t *testing.T) {
	const timeout = 10 * time.Second
	for name, tc := range map[string]struct{ confirmedFor, keptFor, goneBy time.Duration }{
		"always confirmed":   {timeout, timeout * 8 / 10, timeout - time.Millisecond},
		"confirmations stop": {2 * time.Second, 2*time.Second + timeout/2, 2*time.Second + timeout/2},
		"never confirmed":    {0, timeout / 2, timeout / 2},
	} {
		t.Run(name, func(t *testing.T) {
			virtualtime.Test(t, func(t *testing.T) {
				e := newEnsemble(t, 3, nil)
				began, c := time.Now(), e.piped(1)
				synctest.Wait()
				p := &partitioned{replicator: e.members[1], cut: true}
				p.server.rep = p
				go io.Copy(io.Discard, c.nc) // the replies to pings
				for time.Since(began) < timeout && len(p.server.conns()) > 0 {
					c.send(zk.OpPing, nil)
					p.housekeep(p.server.reportEvery())
					if time.Since(began) <= tc.confirmedFor {
						p.confirm()
					}
				}
				if kept := time.Since(began); kept < tc.keptFor || kept > tc.goneBy {
					t.Errorf("the client was kept for %v, want %v to %v", kept, tc.keptFor, tc.goneBy)
				}
			})
		})
	}
}

// Rounds come at fixed instants, so the second one after a pause may follow the first at once.
func TestPausedServerWaitsAWholeRoundForItsProbe(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		e := newEnsemble(t, 3, nil)
		e.piped(1)
		synctest.Wait()
		p := &partitioned{replicator: e.members[1], cut: true}
		p.server.rep = p
		for _, round := range []struct {
			after time.Duration
			conns int
		}{{8 * time.Second, 1}, {10 * time.Millisecond, 1}, {p.server.reportEvery(), 0}} {
			time.Sleep(round.after)
			p.server.Housekeep(p.server.Age())
			synctest.Wait()
			if got := len(p.server.conns()); got != round.conns {
				t.Fatalf("%d connections after another %v, want %d", got, round.after, round.conns)
			}
		}
	})
}

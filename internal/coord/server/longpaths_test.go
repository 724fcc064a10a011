package server

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

const longPathBytes = 32_000

// createLongEphemerals creates n ephemeral znodes below a new parent, with paths of about longPathBytes.
func (c *rawClient) createLongEphemerals(parent string, n int) {
	c.create(parent, "", 0)
	parent += "/" + strings.Repeat("p", longPathBytes)
	c.create(parent, "", 0)
	for i := range n {
		c.create(fmt.Sprintf("%s/%d", parent, i), "", zk.ModeEphemeral)
	}
}

// The end of one session has more events for its watchers than the budget for output.
func TestEventsOfOneCommandKeepToTheBudget(t *testing.T) {
	const budget, few = 8 << 20, 10
	for _, test := range []struct {
		name                      string
		limited                   bool
		watchers, nodes, survived int
	}{
		{"long backlogs", true, 3, 300, 0},
		{"many backlogs below MaxOutBytes", true, 12, 100, 2},
		{"within the budget", true, 2, 100, 2},
		{"no memory limit", false, 3, 300, 3},
	} {
		t.Run(test.name, func(t *testing.T) {
			e := newEnsemble(t, 1, func(c *Config) {
				c.MaxOutTotal = budget
				if test.limited {
					c.Memory = new(smallLimit)
				}
			})
			e.measure()
			s, owner := e.members[0].server, e.client(0)
			owner.createLongEphemerals("/few", few)
			owner.createLongEphemerals("/many", test.nodes)
			watch := func(path string) *rawClient {
				c := e.client(0)
				c.must(zk.OpAddWatch, &wire.AddWatchRequest{Path: path, Mode: zk.AddWatchPersistentRecursive})
				return c
			}
			modest := watch("/few")
			var watchers []*rawClient
			for range test.watchers {
				watchers = append(watchers, watch("/many"))
			}

			e.quiet()
			e.hold()
			owner.send(zk.OpCloseSession, nil)
			e.await(1)
			held, open := 0, make(map[int64]bool)
			e.add(proposal{from: e.members[0], w: waiterFunc(func() {
				for _, c := range s.conns() {
					c.mu.Lock()
					held += c.ownBytesLocked()
					open[c.session] = !c.dead
					c.mu.Unlock()
				}
			})})
			e.step(2, 2)
			e.release()
			if held == 0 || test.limited && held > budget+(test.watchers+1)*outLow {
				t.Errorf("%d bytes wait to be sent at the end of the batch", held)
			}

			expectEvents := func(c *rawClient, n int) {
				for range n {
					if h, _ := parseReply(t, c.frame()); h.Xid != zk.XidNotification {
						t.Fatalf("reply to %d", h.Xid)
					}
				}
				c.must(zk.OpPing, nil)
			}
			expectEvents(modest, few)
			survived := 0
			for _, c := range watchers {
				if open[c.session] {
					expectEvents(c, test.nodes)
					survived++
				} else {
					c.ended()
				}
			}
			if survived != test.survived {
				t.Errorf("%d watchers got all events, want %d", survived, test.survived)
			}
		})
	}
}

package ark

import (
	"os"
	"regexp"
	"testing"
	"time"

	"gopherwood/e2e/internal/baddisk"
)

const stalledFor = 13 * time.Second // longer than a leader waits for lost heartbeats

// TestStalledLeaderBlamesNobody: a leader that gets no heartbeats and can't commit can't hand over either, as with a
// wrong MTU and a large log entry. It must not log the running storage servers as down.
func TestStalledLeaderBlamesNobody(t *testing.T) {
	needFUSE(t)
	network, here := newFragileNetwork(t)
	w := newFragileFleet(t, network, here, 0)
	w.start()
	c := w.dial()
	s, err := c.Status(t.Context())
	w.must(err)
	leader := w.members[s.Leader-1]
	before, err := os.ReadFile(leader.LogPath())
	w.must(err)

	for _, p := range w.members[:maxMasters] {
		if p != leader {
			p.metadata.Set(baddisk.Trouble{Hang: true})
		}
	}
	leader.host.Drop(leader.inbound(leader.main))
	time.Sleep(stalledFor)
	after, err := os.ReadFile(leader.LogPath())
	w.must(err)
	blame := regexp.MustCompile(`.*(a storage server is down|data is unavailable).*`)
	for _, line := range blame.FindAll(after[len(before):], -1) {
		t.Errorf("the leader logged: %s", line)
	}

	for _, p := range w.members {
		p.repair()
	}
	w.until("all chains are whole again", func() (bool, string) { return whole(t.Context(), c) })
}

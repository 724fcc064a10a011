package chaos

import (
	"os"
	"testing"
	"time"

	"gopherwood/e2e/internal/baddisk"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/internal/sim/history"
)

// TestLyingDisks is the test's own test. All disks say that all is durable when nothing is, and then all lose power: acknowledged writes are lost, and
// no server can help it. The history must show it.
func TestLyingDisks(t *testing.T) {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make e2e` (GOPHERWOOD_E2E=1)")
	}
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	b := newBottle(t, 1, 3)
	if len(b.d.disks) == 0 {
		testenv.Missing(t, "FUSE, for disks that ignore syncs")
	}
	b.round = 1
	s := b.newStage()
	for _, disk := range b.d.disks {
		disk.Settle()
		disk.Set(baddisk.Trouble{Lie: true})
	}
	c := b.embark(s)
	b.awaitWrites(c, 200)
	if err := b.d.cutPower(0, b.e.Servers...); err != nil {
		t.Fatal(err)
	}
	if err := b.d.heal(); err != nil {
		t.Fatal(err)
	}
	// The clients have seen more than there is, so no server takes them: whoever comes anew shows what is left.
	s.closing.Store(true)
	s.over.Store(true)
	c.work.Wait()
	var h history.History
	for _, one := range c.clients {
		h.Clients = append(h.Clients, one.log)
	}
	h.Clients = append(h.Clients, *b.anyReader(s))
	r := history.Check(&h, perPath)
	found := make(map[string]int)
	for _, v := range r.Violations {
		found[v.Check]++
	}
	t.Logf("found: %v", found)
	if found["real time"] == 0 || found["linearizable"] == 0 { // for Replay it is a server that lags behind
		t.Errorf("three disks lost what was acknowledged, and the checks found %v", found)
	}
}

// awaitWrites waits until the raw clients have that many acknowledged writes, however slow the machine is.
func (b *bottle) awaitWrites(c *crew, want int64) {
	b.Helper()
	var acked int64
	for end := time.Now().Add(healLimit); acked < want && time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		acked = 0
		for _, one := range c.clients {
			acked += one.acked.Load()
		}
	}
	b.Logf("%d writes were acknowledged", acked)
}

// anyReader reads all nodes through the first server that lets it: some may never come back from such a loss.
func (b *bottle) anyReader(s *stage) (log *history.Client) {
	b.Helper()
	poll.Options{Timeout: healLimit}.NoError(b, "a server can be read", func() (err error) {
		for _, server := range b.e.Servers {
			if log, err = s.reader(server.Addr(), here{}); err == nil {
				break
			}
		}
		return err
	})
	return log
}

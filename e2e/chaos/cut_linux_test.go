package chaos

import (
	"os"
	"testing"
	"time"

	"gopherwood/e2e/internal/lan"
	"gopherwood/e2e/internal/raw"
	"gopherwood/internal/platform/test/testenv"
)

// TestLongCut: all links between the servers are cut for so long that the kernel sends again only now and then. When they are whole, the ensemble serves at
// once, and not after the next of those pauses.
func TestLongCut(t *testing.T) {
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("end-to-end tests run with `make e2e` (GOPHERWOOD_E2E=1)")
	}
	if noSandbox != nil {
		testenv.Missing(t, noSandbox)
	}
	b := newBottle(t, 1, 3)
	write := func(limit time.Duration) time.Duration {
		t.Helper()
		for begin := time.Now(); time.Since(begin) < limit; time.Sleep(20 * time.Millisecond) {
			conn, err := raw.Dial(b.e.Servers[0].Addr(), raw.Session{TimeoutMs: 4000})
			if err != nil {
				continue
			}
			err = conn.Net().SetDeadline(time.Now().Add(time.Second))
			if err == nil {
				_, err = conn.Call(raw.Create(nil, 1, "/x", nil, raw.Persistent))
			}
			conn.Close()
			if err == nil {
				return time.Since(begin)
			}
		}
		t.Fatalf("no write within %v", limit)
		return 0
	}
	write(20 * time.Second)
	for i, a := range b.d.servers {
		for _, o := range b.d.servers[:i] {
			b.lan.SetBoth(a, o, lan.Weather{Cut: true})
		}
	}
	const cut = 20 * time.Second
	time.Sleep(cut)
	b.d.calm()
	t.Logf("FIGURE all links between the servers cut for %v: first write %v after the healing", cut, write(5*time.Second))
}

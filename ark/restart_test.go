package ark_test

import (
	"bytes"
	"fmt"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
)

// TestRestart: a server is stopped and started again, and concurrent reads, writes and creates see only a
// pause.
func TestRestart(t *testing.T) {
	servers := start(t, 3)
	c, ctx := servers.dial(), t.Context()
	over := make(chan struct{})
	var wg sync.WaitGroup
	longest := make([]time.Duration, 3)
	for who := range 3 {
		wg.Go(func() {
			for i := 0; ; i++ {
				select {
				case <-over:
					return
				default:
				}
				name, data, began := fmt.Sprint("/", who, "-", i%8), some(i, 1+i*7919%200_000), time.Now()
				if err := c.WriteFile(ctx, name, data); err != nil {
					t.Errorf("write %s: %v", name, err)
				}
				if got, err := c.ReadFile(ctx, name); err != nil || !bytes.Equal(got, data) {
					t.Errorf("read %s: %d bytes, want %d; %v", name, len(got), len(data), err)
				}
				if err := c.Mkdir(ctx, fmt.Sprint("/d", who, "-", i), 0o755); err != nil {
					t.Errorf("mkdir: %v", err)
				}
				longest[who] = max(longest[who], time.Since(began))
			}
		})
	}
	s, err := c.Status(ctx)
	if err != nil {
		t.Fatal(err)
	}
	servers.Stop(int(s.Leader) - 1)
	servers.Start(int(s.Leader) - 1)
	poll.NoError(t, "all chains are whole", func() error {
		if s, err = c.Status(ctx); err != nil {
			t.Fatal(err)
		}
		return poll.Expect(s.Chains.Whole >= s.Chains.All, "%+v", s.Chains)
	})
	close(over)
	wg.Wait()
	t.Log("the longest pauses:", longest)
}

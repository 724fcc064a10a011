package server

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func TestEveryExpiryIsLogged(t *testing.T) {
	for _, local := range []bool{false, true} {
		var mu sync.Mutex
		lines := make(map[uint64][]string)
		e := newEnsemble(t, 2, func(c *Config) {
			id := c.ID
			c.LocalSessions = local
			c.Log = slog.New(slog.NewTextHandler(writerFunc(func(p []byte) (int, error) {
				mu.Lock()
				defer mu.Unlock()
				lines[id] = append(lines[id], string(p))
				return len(p), nil
			}), nil))
		})
		logged := func(server uint64, parts ...string) bool {
			mu.Lock()
			defer mu.Unlock()
			return slices.ContainsFunc(lines[server], func(line string) bool {
				return !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) })
			})
		}
		owner, addrs := e.members[1].server, make(map[int64]string)
		for i := range 30 {
			c := e.client(1)
			c.must(zk.OpAuth, &wire.AuthPacket{Scheme: "digest", Auth: []byte("alice:secret")})
			addrs[c.session] = c.nc.LocalAddr().String()
			if i%2 == 0 {
				c.nc.Close()
			}
		}
		poll.Until(t, "half of the clients have left", func() bool { return owner.connCount.Load() == 15 })
		if local {
			owner.Housekeep(time.Duration(owner.Nanos()))
			owner.Housekeep(time.Duration(owner.Nanos()) + 11*time.Second)
		}
		for at := int64(50); at <= 14_000; at += 500 {
			e.tick(at)
		}
		poll.Until(t, "the others are disconnected", func() bool { return owner.connCount.Load() == 0 })
		e.quiet()
		for id, addr := range addrs {
			line := `msg="session expired" session=` + hex(id) + " timeout=10s owner=2"
			if !logged(2, line, "client="+addr, "user=alice") || logged(1, line) == local {
				t.Fatalf("local %v: session %s of %s is not logged properly: %v", local, hex(id), addr, lines)
			}
		}
		if logged(2, "secret") || len(owner.departed) != 0 {
			t.Errorf("local %v: a password is logged, or %d clients are remembered", local, len(owner.departed))
		}
	}
}

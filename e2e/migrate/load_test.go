package migrate

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/zk"
)

// load is what goes on while a server is stopped, killed or copied.
type load struct {
	stop     context.CancelFunc
	all      sync.WaitGroup
	sessions []client.Session // of its clients
}

// startLoad starts clients that do a bit of everything until end is called or their server is gone.
func startLoad(t *testing.T, servers, version string, clients int) *load {
	t.Helper()
	return startClients(t, servers, version, clients, false)
}

// startSteadyLoad starts clients that go on when they have lost a server, until end is called.
func startSteadyLoad(t *testing.T, servers, version string, clients int) *load {
	t.Helper()
	return startClients(t, servers, version, clients, true)
}

func startClients(t *testing.T, servers, version string, clients int, steady bool) *load {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	l := &load{stop: stop}
	for i := range clients {
		c, err := client.Connect(ctx, servers, client.Options{SessionTimeout: sessionTimeout})
		if err != nil {
			stop()
			t.Fatal(err)
		}
		w := &loader{
			c: c, servers: servers, version: version, base: fmt.Sprintf("/load%d", i), steady: steady,
			rand: rand.New(rand.NewPCG(1, uint64(i))),
		}
		l.sessions = append(l.sessions, c.Session())
		l.all.Go(func() {
			defer c.Detach()
			w.run(ctx)
		})
	}
	return l
}

// end returns when no client is left; their sessions go on.
func (l *load) end() []client.Session {
	l.stop()
	l.all.Wait()
	return l.sessions
}

// worked has clients work on an ensemble for a while and returns their sessions, which go on.
func worked(t *testing.T, e *ensemble.Ensemble, version string) []client.Session {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), takeLimit)
	defer cancel()
	l := startLoad(t, e.Connect(), version, 4)
	err := wrote(ctx, e.Servers[0], 1500)
	sessions := l.end()
	if err != nil {
		t.Fatal(err)
	}
	return sessions
}

// goOn takes up sessions at other servers: each has to be known there with its password, and be able to write.
func goOn(ctx context.Context, servers string, sessions []client.Session) error {
	for _, s := range sessions {
		c, err := client.Connect(ctx, servers, client.Options{SessionTimeout: sessionTimeout, Session: s})
		if err != nil {
			return fmt.Errorf("session %#x: %w", s.ID, err)
		}
		path, err := c.Create(ctx, "/went on ", nil, client.CreateOptions{Mode: zk.ModeEphemeralSequential})
		if err == nil {
			err = c.Delete(ctx, path, client.AnyVersion)
		}
		c.Detach()
		if err != nil || c.SessionID() != s.ID {
			return fmt.Errorf("session %#x became %#x: %w", s.ID, c.SessionID(), err)
		}
	}
	return nil
}

// loader is one client of a load. All but the names that the server chooses is drawn from its seed.
type loader struct {
	c       *client.Client
	servers string
	version string
	base    string
	steady  bool // it goes on when it has lost its server
	rand    *rand.Rand
}

func (w *loader) run(ctx context.Context) {
	for i := -1; i < loadParents; i++ {
		path := w.base
		if i >= 0 {
			path = fmt.Sprintf("%s/%d", w.base, i)
		}
		_, err := w.c.Create(ctx, path, nil, client.CreateOptions{})
		if err != nil && !errors.Is(err, zk.ErrNodeExists) { // a load before this one may have made it
			return
		}
	}
	for ctx.Err() == nil {
		if err := w.step(ctx); errors.Is(err, zk.ErrConnectionLoss) && !w.steady || errors.Is(err, client.ErrClosed) {
			return
		}
	}
}

// loadParents is how many nodes with children each client of a load has.
const loadParents = 20

// path draws one of 220 nodes, rarely a parent.
func (w *loader) path() string {
	path := fmt.Sprintf("%s/%d", w.base, w.rand.IntN(loadParents))
	if w.rand.IntN(20) == 0 {
		return path
	}
	return fmt.Sprintf("%s/%d", path, w.rand.IntN(10))
}

func (w *loader) data() []byte {
	if w.rand.IntN(8) == 0 {
		return nil
	}
	return []byte(strings.Repeat("x", w.rand.IntN(300)))
}

func (w *loader) step(ctx context.Context) error {
	var err error
	switch k := w.rand.IntN(20); {
	case k < 8:
		modes := []zk.CreateMode{
			zk.ModePersistent, zk.ModePersistent, zk.ModeEphemeral, zk.ModePersistentSequential,
			zk.ModeContainer, zk.ModeTTL,
		}
		if !modern(w.version) {
			modes = modes[:4]
		}
		o := client.CreateOptions{Mode: modes[w.rand.IntN(len(modes))]}
		if o.Mode == zk.ModeTTL {
			o.TTL = time.Hour
		}
		_, err = w.c.Create(ctx, w.path(), w.data(), o)
	case k < 12:
		_, err = w.c.Set(ctx, w.path(), w.data(), client.AnyVersion)
	case k < 14:
		err = w.c.Delete(ctx, w.path(), client.AnyVersion)
	case k < 15:
		some := zk.ACL{Perms: zk.Perms(w.rand.IntN(31) + 1), ID: zk.ID{Scheme: "digest", ID: ofDigest}}
		_, err = w.c.SetACL(ctx, w.path(), append(zk.OpenACL(), some), client.AnyVersion)
	case k < 19:
		t := new(client.Txn)
		for range w.rand.IntN(4) + 1 {
			switch w.rand.IntN(3) {
			case 0:
				t.Create(w.path(), w.data(), client.CreateOptions{})
			case 1:
				t.Set(w.path(), w.data(), client.AnyVersion)
			default:
				t.Delete(w.path(), client.AnyVersion)
			}
		}
		_, err = w.c.Multi(ctx, t)
	default:
		o := client.Options{SessionTimeout: sessionTimeout, ConnectRounds: 1}
		other, failed := client.Connect(context.WithoutCancel(ctx), w.servers, o) // or the session could appear after the load has ended
		if failed != nil {
			return zk.ErrConnectionLoss
		}
		for range w.rand.IntN(3) {
			_, err = other.Create(ctx, w.path(), w.data(), client.CreateOptions{Mode: zk.ModeEphemeral})
		}
		if w.rand.IntN(4) == 0 {
			other.Detach()
		} else {
			_ = other.Close() // the server may be gone
		}
	}
	return err
}

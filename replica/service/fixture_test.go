package service

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path"
	"testing"
	"time"

	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

// state is that of the service under test. Its events are strings.
type state struct {
	Totals map[string]int
	Held   map[string]ID
}

type (
	testTx = Tx[state, string]
	none   = struct{}
)

type holding struct {
	Key   string
	Lease ID
}

const errRefused Error = "refused"

var (
	counters = Define(func(tx *testTx, key string) {
		delete(tx.State.Held, key)
		tx.Emit("expired " + key)
	})
	add = NewCommand(counters, "add", func(tx *testTx, name string) (int, error) {
		tx.State.Totals[name]++
		tx.Emit(name)
		return tx.State.Totals[name], nil
	})
	hold = NewCommand(counters, "hold", func(tx *testTx, h holding) (ID, error) {
		if err := tx.Attach(h.Key, h.Lease); err != nil {
			return ID{}, err
		}
		tx.State.Held[h.Key] = tx.ID
		return tx.ID, nil
	})
	detach = NewCommand(counters, "detach", func(tx *testTx, key string) (none, error) {
		tx.Detach(key)
		return none{}, nil
	})
	refuse = NewCommand(counters, "refuse", func(tx *testTx, why string) (none, error) {
		tx.State.Totals["refusals"]++
		return none{}, fmt.Errorf("%w: %s", errRefused, why)
	})
	blob    = NewCommand(counters, "blob", func(_ *testTx, size int) ([]byte, error) { return make([]byte, size), nil })
	sign    = NewCommand(counters, "sign", func(tx *testTx, _ none) (string, error) { return tx.Caller, nil })
	explode = NewCommand(counters, "explode", func(*testTx, none) (none, error) { panic("exploded") })
	version = NewCommand(counters, "version", func(tx *testTx, _ none) (uint64, error) { return tx.Version, nil }).Since(1)

	total  = NewQuery(counters, "total", func(v View[state], name string) (int, error) { return v.State.Totals[name], nil })
	held   = NewQuery(counters, "held", func(v View[state], _ none) (map[string]ID, error) { return v.State.Held, nil })
	crash  = NewQuery(counters, "crash", func(View[state], none) (none, error) { panic("crashed") })
	whoami = NewQuery(counters, "whoami", func(v View[state], _ none) (string, error) { return v.Caller, nil })
)

var quiet = slog.New(slog.DiscardHandler)

// bounded returns a context that only guards against a hang.
func bounded(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), poll.Timeout())
	t.Cleanup(cancel)
	return ctx
}

// briefly returns a context for a call that cannot succeed.
func briefly(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), 400*time.Millisecond)
	t.Cleanup(cancel)
	return ctx
}

// outcome is what a call has returned.
type outcome[T any] struct {
	value T
	err   error
}

func got[T any](value T, err error) outcome[T] { return outcome[T]{value, err} }

func (o outcome[T]) ok(t *testing.T) T {
	t.Helper()
	if o.err != nil {
		t.Fatal(o.err)
	}
	return o.value
}

func (o outcome[T]) is(t *testing.T, want T) {
	t.Helper()
	if value := fmt.Sprint(o.ok(t)); value != fmt.Sprint(want) {
		t.Fatalf("got %.200s, want %v", value, want)
	}
}

func (o outcome[T]) fails(t *testing.T, want error) {
	t.Helper()
	if !errors.Is(o.err, want) {
		t.Fatalf("got %.200s and the error %v, want the error %q", fmt.Sprint(o.value), o.err, want)
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// standalone starts a member without others, on loopback.
func standalone(t *testing.T, o Options) *Service {
	o.Listen = fmt.Sprint("127.0.0.1:", got(socktest.FreePort()).ok(t))
	return startIn(t, t.TempDir(), counters, o)
}

func startIn[S, E any](t *testing.T, dir string, d *Definition[S, E], o Options) *Service {
	s := got(Start(replica.Config{Name: "counters", Dir: dir, ServerID: 1, Logger: quiet}, d, o)).ok(t)
	t.Cleanup(func() { s.Close() })
	return s
}

type cluster = replicatest.Cluster[*Service]

func startMember(cfg replica.Config, listen string) (*Service, error) {
	cfg.Tick, cfg.ElectionTimeout, cfg.Logger = 10*time.Millisecond, 300*time.Millisecond, quiet
	return Start(cfg, counters, Options{Listen: listen})
}

func newCluster(t *testing.T, servers int) *cluster {
	return replicatest.NewCluster(t, servers, startMember)
}

func backUp(t *testing.T, c *cluster) io.Reader {
	poll.Until(t, "the deployment has its first command", func() bool {
		return c.Member(c.Leader()).m.deployment() != ""
	})
	var backup bytes.Buffer
	poll.NoError(t, "a backup is made", func() error {
		backup.Reset()
		_, err := c.Member(c.Leader()).Replica().Backup(bounded(t), &backup)
		return err
	})
	return &backup
}

// restore replaces the ensemble by one from a backup, and waits until all of its servers vote.
func restore(t *testing.T, c *cluster, backup io.Reader) {
	all := c.Running()
	c.Stop(all...)
	for _, id := range all {
		check(t, os.RemoveAll(c.Dir(id)))
	}
	got(replica.Restore(replica.RestoreConfig{Dir: c.Dir(1), ServerID: 1, Logger: quiet}, backup)).ok(t)
	c.Start(all...)
	poll.Until(t, "all servers vote", func() bool {
		status, voters := c.Member(c.Leader()).Status(), 0
		for _, m := range status.Members {
			if !m.Learner {
				voters++
			}
		}
		return voters == len(all) && !status.Joint
	})
}

func newClient(t *testing.T, cfg ClientConfig, members ...string) *Client {
	cfg.Members = members
	c := got(NewClient(cfg)).ok(t)
	t.Cleanup(c.Close)
	return c
}

func clientOf(t *testing.T, s *Service) *Client {
	return newClient(t, ClientConfig{}, s.options.Advertise)
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(req *http.Request) (*http.Response, error) { return f(req) }

// direct returns a transport without a proxy.
func direct(t *testing.T) *http.Transport {
	network := &http.Transport{}
	t.Cleanup(network.CloseIdleConnections)
	return network
}

var errLost = errors.New("the reply was lost")

// losingFirstReply loses the first successful reply to an operation, and calls meanwhile before the client learns that.
func losingFirstReply(t *testing.T, operation string, meanwhile func()) ClientConfig {
	network, lost := direct(t), false
	return ClientConfig{Transport: transport(func(req *http.Request) (*http.Response, error) {
		response, err := network.RoundTrip(req)
		if err != nil || path.Base(req.URL.Path) != operation || response.StatusCode != http.StatusOK || lost {
			return response, err
		}
		lost = true
		response.Body.Close()
		meanwhile()
		return nil, errLost
	})}
}

// stepped is a machine without a replica. As a Conn it runs commands at once.
type stepped struct {
	*machine
	term uint64
}

func newStepped() *stepped { return &stepped{newMachine(&counters.definition, 0), 1} }

func (s *stepped) apply(data []byte) any {
	s.BeginBatch()
	defer s.EndBatch()
	return s.Apply(replica.Command{Term: s.term, Data: data})
}

func (s *stepped) call(_ context.Context, r request) (reply, error) {
	result := s.apply(r.entry())
	if err, refused := result.(error); refused {
		return reply{}, err
	}
	return result.(reply), nil
}

// step applies an operation to a machine.
func step[R any](s *stepped, r request, argument any) outcome[R] {
	result, _, err := invoke[R](context.Background(), s, r, argument)
	return got(result, err)
}

func (s *stepped) open(t *testing.T) ID { return step[ID](s, request{op: opOpen}, none{}).ok(t) }

func (s *stepped) grantFor(ttl time.Duration) outcome[ID] {
	return step[ID](s, request{op: opGrant}, grantRequest{ttl.Milliseconds()})
}

package service

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

func TestErrorsReachTheCaller(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	unknown := NewCommand(Define[state, string](nil), "unknown", func(*testTx, none) (none, error) { return none{}, nil })
	for _, conn := range []Conn{s, clientOf(t, s)} {
		refusal := got(refuse.Do(ctx, conn, "why"))
		refusal.fails(t, errRefused)
		got(refusal.err.Error(), nil).is(t, "refused: why")
		got(unknown.Do(ctx, conn, none{})).fails(t, ErrInvalid)
		got(add.Do(ctx, conn, strings.Repeat("x", MaxArgumentBytes))).fails(t, ErrInvalid)
		got(add.Do(ctx, conn, strings.Repeat("x", MaxArgumentBytes-5))).ok(t)
	}
	got(total.Read(ctx, s, "refusals")).is(t, 2) // an error undoes nothing
}

func TestClosedConnections(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	client := clientOf(t, s)
	got(add.Do(ctx, client, "a")).ok(t)
	client.Close()
	got(add.Do(ctx, client, "a")).fails(t, ErrClosed)
	check(t, s.Close())
	got(add.Do(ctx, s, "a")).fails(t, ErrClosed)
	got(total.ReadOwn(ctx, s, "a")).fails(t, ErrClosed)
	got(add.Do(briefly(t), clientOf(t, s), "a")).fails(t, ErrUnavailable)
}

func TestReadsInAPartition(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), newCluster(t, 3)
	cut := c.Leader()
	client := newClient(t, ClientConfig{AttemptTimeout: 500 * time.Millisecond}, c.Addr(cut))
	member := c.Member(cut)
	got(add.Do(ctx, client, "a")).is(t, 1)
	got(total.Read(ctx, member, "a")).is(t, 1)
	c.Isolate(cut)
	got(total.ReadOwn(ctx, member, "a")).is(t, 1)
	got(total.Read(briefly(t), member, "a")).fails(t, ErrUnavailable)

	got(add.Do(ctx, client, "a")).is(t, 2)
	got(total.ReadOwn(ctx, member, "a")).is(t, 1) // it may miss the commands of others
	client.current = c.Addr(cut)
	got(total.ReadOwn(ctx, client, "a")).is(t, 2) // but not the client's own

	c.Isolate(c.Running()...)
	got(total.ReadOwn(ctx, client, "a")).is(t, 2)
	got(total.Read(briefly(t), client, "a")).fails(t, ErrUnavailable)
	c.Restart(cut)
	got(total.ReadOwn(briefly(t), c.Member(cut), "a")).fails(t, ErrUnavailable) // its state has gone back
	c.Heal()
	got(total.Read(ctx, c.Member(cut), "a")).is(t, 2)
}

func TestResultIsACopy(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	got(held.Read(ctx, s, none{})).ok(t)["k"] = ID{}
	got(held.Read(ctx, s, none{})).is(t, nil)
}

func TestUpgradeWaitsForAllMembers(t *testing.T) {
	t.Parallel()
	ctx, old := bounded(t), uint16(3)
	c := replicatest.NewCluster(t, 3, func(cfg replica.Config, listen string) (*Service, error) {
		if cfg.ServerID == old {
			cfg.Logger = quiet
			return Start(cfg, Define[state, string](nil), Options{Listen: listen})
		}
		cfg.Version = 2
		return startMember(cfg, listen)
	})
	upgradeTo := func(want uint64) {
		poll.NoError(t, "the version is enabled", func() error {
			enabled, err := c.Member(1).Upgrade(ctx)
			return errors.Join(err, poll.Expect(enabled == want, "version %d is enabled", enabled))
		})
	}
	upgradeTo(0)
	client := newClient(t, ClientConfig{AttemptTimeout: requestTimeout}, c.Addrs()...)
	client.current = c.Addr(old)
	got(version.Do(ctx, client, none{})).fails(t, ErrNotEnabled)
	check(t, c.Member(old).Replica().Sync(ctx)) // it has applied the refusal, and goes on
	old = 0
	c.Restart(3)
	upgradeTo(2)
	got(version.Do(ctx, client, none{})).is(t, 2)
}

func TestOldReleaseStopsAndContinuesOnceUpgraded(t *testing.T) {
	t.Parallel()
	withoutField := Define[state, string](nil)
	NewCommand(withoutField, "hold", func(*testTx, struct{ Key string }) (none, error) { return none{}, nil })
	for name, use := range map[string]func(context.Context, *Service){
		"command": func(ctx context.Context, s *Service) { _, _ = add.Do(ctx, s, "a") },
		"field":   func(ctx context.Context, s *Service) { _, _ = hold.Do(ctx, s, holding{}) },
		"version": func(ctx context.Context, s *Service) { _, _ = s.Upgrade(ctx) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, dir := bounded(t), t.TempDir()
			s := startIn(t, dir, counters, Options{})
			use(ctx, s)
			check(t, s.Close())
			s, err := Start(replica.Config{Dir: dir, ServerID: 1, Name: "counters", Logger: quiet}, withoutField, Options{})
			if err == nil {
				err = s.Run(ctx)
			}
			if _, ok := errors.AsType[*replica.MachineError](err); !ok || !strings.Contains(err.Error(), "release") {
				t.Fatalf("the old release has ended with %v", err)
			}
			got(add.Do(ctx, startIn(t, dir, counters, Options{}), "b")).is(t, 1)
		})
	}
}

func TestPanicStopsTheMember(t *testing.T) {
	t.Parallel()
	ctx, s := bounded(t), standalone(t, Options{})
	got(explode.Do(ctx, s, none{})).fails(t, ErrOutcomeUnknown)
	if _, ok := errors.AsType[*replica.MachineError](s.Run(ctx)); !ok {
		t.Errorf("it has stopped with %v", s.Replica().Err())
	}
	got(total.ReadOwn(ctx, s, "a")).fails(t, ErrUnavailable)
}

func TestLeadRunsUntilRunEnds(t *testing.T) {
	t.Parallel()
	ctx, stop := context.WithCancel(bounded(t))
	var ended atomic.Bool
	s := standalone(t, Options{Lead: func(s *Service, term *replica.Term) {
		if _, err := add.Do(term.Context(), s, "a"); err != nil {
			t.Error(err)
		}
		stop()
		<-term.Context().Done()
		ended.Store(true)
	}})
	got(0, s.Run(ctx)).ok(t)
	got(ended.Load(), nil).is(t, true)
}

func TestSeed(t *testing.T) {
	t.Parallel()
	const floor = 1 << 50
	ctx, c := bounded(t), replica.RestoreConfig{Dir: t.TempDir(), ServerID: 1, TermFloor: floor, Logger: quiet}
	check(t, counters.Seed(c, &state{Totals: map[string]int{"a": 7}}))
	s := startIn(t, c.Dir, counters, Options{})
	got(add.Do(ctx, s, "a")).is(t, 8)
	l := got(Grant(ctx, s, time.Hour)).ok(t)
	defer l.Abandon()
	if token := got(hold.Do(ctx, s, holding{"k", l.ID})).ok(t); token.Term <= floor {
		t.Errorf("the first token is %v", token)
	}
}

func TestStartRefusesUnsafeAndMalformedOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"open to other machines": {Listen: ":0"}, // which is refused before it is bound
		"missing port":           {Listen: "127.0.0.1"},
		"host:port":              {Advertise: "a:1,b"},
	} {
		s, err := Start(replica.Config{Dir: t.TempDir(), ServerID: 1, Logger: quiet}, counters, o)
		if err == nil {
			s.Close()
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %q", o, err, want)
		}
	}
}

func TestAdvertisedAddress(t *testing.T) {
	anywhere, loopback := &net.TCPAddr{IP: net.IPv6zero, Port: 81}, &net.TCPAddr{IP: net.IPv6loopback, Port: 81}
	got(advertised("localhost:0", "a:71", loopback), nil).is(t, "localhost:81")
	got(advertised(":81", "a:71", anywhere), nil).is(t, "a:81")
	got(advertised(":81", "", anywhere), nil).is(t, "")
}

func TestNewClientRefusesMalformedAddresses(t *testing.T) {
	for _, members := range [][]string{nil, {""}, {"a"}, {"http://a:1"}, {"a:1/"}, {"a:1,b:2"}} {
		if _, err := NewClient(ClientConfig{Members: members}); err == nil {
			t.Errorf("%q is accepted", members)
		}
	}
}

func TestClientAvoidsAnotherService(t *testing.T) {
	t.Parallel()
	s := standalone(t, Options{})
	got(add.Do(briefly(t), newClient(t, ClientConfig{Name: "other"}, s.options.Advertise), "a")).fails(t, ErrUnavailable)
	got(add.Do(bounded(t), newClient(t, ClientConfig{Name: "counters"}, s.options.Advertise), "a")).is(t, 1)
}

// attemptsOf returns when a client begins its attempts during a minute of virtual time.
func attemptsOf(t *testing.T, r request, answer func(*http.Request) error) (starts []time.Duration) {
	began := time.Now()
	client := newClient(t, ClientConfig{Transport: transport(func(req *http.Request) (*http.Response, error) {
		starts = append(starts, time.Since(began).Truncate(time.Second))
		return nil, answer(req)
	})}, "127.0.0.1:1", "127.0.0.1:2")
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	got(client.call(ctx, r)).fails(t, ErrUnavailable)
	return starts
}

func TestAttemptTimeouts(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const s = time.Second
		hang := func(req *http.Request) error {
			<-req.Context().Done()
			return req.Context().Err()
		}
		for _, r := range []request{{op: total.op}, {op: opRenew, timeout: time.Hour}} {
			got(attemptsOf(t, r, hang), nil).is(t, []time.Duration{0, 2 * s, 4 * s, 8 * s, 12 * s, 20 * s, 28 * s, 44 * s})
		}
		got(attemptsOf(t, request{op: opRenew, timeout: s}, hang)[:4], nil).is(t, []time.Duration{0, s, 2 * s, 4 * s})

		attemptsOf(t, request{op: total.op}, func(req *http.Request) error {
			deadline, _ := req.Context().Deadline()
			if timeout := time.Until(deadline); timeout > attemptTimeout {
				t.Fatalf("refused connections have raised the timeout to %v", timeout)
			}
			return &net.OpError{Op: "dial", Err: errRefused}
		})
	})
}

package recipe

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// rig is an ensemble and its clients, in a bubble with fake time.
type rig struct {
	*testing.T
	ctx    context.Context
	server *fakezk.Server
	mu     sync.Mutex // of what the test's goroutines count
}

func (r *rig) count(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func bubble(t *testing.T, f func(r *rig)) {
	t.Helper()
	virtualtime.Test(t, func(t *testing.T) {
		s := fakezk.New()
		t.Cleanup(s.Close)
		f(&rig{T: t, ctx: t.Context(), server: s})
	})
}

func (r *rig) client() *client.Client {
	r.Helper()
	c, err := client.Connect(r.ctx, "a:1,b:1", client.Options{Dial: r.server.Dial})
	r.check(err)
	r.Cleanup(func() { c.Close() })
	return c
}

func (r *rig) check(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

func (r *rig) want(err, want error) {
	r.Helper()
	if !errors.Is(err, want) {
		r.Errorf("%v, want %v", err, want)
	}
}

// children are a node's children.
func (r *rig) children(c *client.Client, path string) []string {
	r.Helper()
	names, _, err := c.Children(r.ctx, path)
	r.check(err)
	return names
}

func TestLock(t *testing.T) {
	for _, names := range []Names{AnyNames, CuratorNames, KazooNames} {
		bubble(t, func(r *rig) {
			const n = 20
			inside, order, token := 0, 0, int64(0)
			done := make(chan error, n)
			for i := range n {
				c := r.client()
				go func() {
					time.Sleep(time.Duration(i) * time.Millisecond)
					l := Lock{Client: c, Path: "/deep/down/lock", Names: names, Data: []byte("me")}
					h, err := l.Acquire(r.ctx)
					if err != nil {
						done <- err
						return
					}
					r.count(func() {
						if inside++; inside != 1 || order != i || h.Token <= token {
							r.Errorf("%d have the lock; number %d is %d, token %d after %d", inside, i, order, h.Token, token)
						}
						order, token = order+1, h.Token
					})
					time.Sleep(time.Second)
					_, err = c.Multi(r.ctx, h.Txn().Create(fmt.Sprintf("/by-%d", i), nil, client.CreateOptions{}))
					r.count(func() { inside-- })
					done <- errors.Join(err, h.Context().Err(), h.Release(), h.Release())
					if h.Context().Err() == nil || context.Cause(h.Context()) != ErrReleased {
						r.Error("it is still held")
					}
				}()
			}
			for range n {
				r.check(<-done)
			}
		})
	}
}

func TestTry(t *testing.T) {
	bubble(t, func(r *rig) {
		a, b := r.client(), r.client()
		h, err := (&Lock{Client: a, Path: "/l"}).Try(r.ctx)
		r.check(err)
		other := &Lock{Client: b, Path: "/l"}
		_, err = other.Try(r.ctx)
		r.want(err, ErrHeld)
		if names := r.children(a, "/l"); len(names) != 1 {
			t.Errorf("%q are left", names)
		}
		_, err = b.Multi(r.ctx, h.Txn().Set("/l", nil, client.AnyVersion))
		r.check(err)
		r.check(h.Release())
		_, err = b.Multi(r.ctx, h.Txn().Set("/l", nil, client.AnyVersion))
		r.want(err, zk.ErrNoNode)
		h, err = other.Try(r.ctx)
		r.check(err)
		r.check(h.Release())
	})
}

// A canceled contender leaves no node behind, even if its create response was lost.
func TestGivenUp(t *testing.T) {
	for name, tt := range map[string]struct {
		op   zk.OpCode
		fate fakezk.Fate
	}{"waits": {}, "creates": {zk.OpCreate, fakezk.Silent}, "is cut off": {zk.OpCreate, fakezk.DropAfter}} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(r *rig) {
				a, b := r.client(), r.client()
				h, err := (&Lock{Client: a, Path: "/l"}).Acquire(r.ctx)
				r.check(err)
				r.server.Hook(func(q fakezk.Request) fakezk.Verdict {
					if q.Op == tt.op && tt.op != 0 {
						tt.op = 0
						return fakezk.Verdict{Fate: tt.fate}
					}
					return fakezk.Verdict{}
				})
				ctx, cancel := context.WithTimeout(r.ctx, time.Second)
				defer cancel()
				_, err = (&Lock{Client: b, Path: "/l"}).Acquire(ctx)
				r.want(err, context.DeadlineExceeded)
				time.Sleep(time.Minute)
				if tt.op != 0 {
					t.Error("no request was lost")
				}
				if names := r.children(a, "/l"); len(names) != 1 {
					t.Errorf("%q are left", names)
				}
				r.check(h.Release())
			})
		})
	}
}

// A lost response does not create a second node.
func TestCreatedOnce(t *testing.T) {
	for _, fate := range []fakezk.Fate{fakezk.DropAfter, fakezk.DropBefore} {
		bubble(t, func(r *rig) {
			c, times := r.client(), 3
			r.check(makePath(r.ctx, c, "/l", zk.ModeContainer, nil))
			r.server.Hook(func(q fakezk.Request) fakezk.Verdict {
				if q.Op == zk.OpCreate && times > 0 {
					times--
					return fakezk.Verdict{Fate: fate}
				}
				return fakezk.Verdict{}
			})
			h, err := (&Lock{Client: c, Path: "/l"}).Acquire(r.ctx)
			r.check(err)
			if names := r.children(c, "/l"); len(names) != 1 || zk.Join("/l", names[0]) != h.Path || times == 3 {
				t.Errorf("%q for %s, after %d lost answers", names, h.Path, 3-times)
			}
			r.check(h.Release())
		})
	}
}

// Two errors that must not be retried forever.
func TestRefused(t *testing.T) {
	bubble(t, func(r *rig) {
		c, err := client.Connect(r.ctx, "a:1/missing", client.Options{Dial: r.server.Dial})
		r.check(err)
		r.Cleanup(func() { c.Close() })
		_, err = (&Lock{Client: c, Path: "/l"}).Acquire(r.ctx)
		r.want(err, zk.ErrNoNode)
		_, err = (&Lock{Client: r.client(), Path: "/l", Data: make([]byte, 1<<20)}).Acquire(r.ctx)
		if err == nil || !strings.Contains(err.Error(), "bytes of data") {
			t.Errorf("a megabyte: %v", err)
		}
	})
}

func TestLostLocks(t *testing.T) {
	bubble(t, func(r *rig) {
		a, b := r.client(), r.client()
		h, err := (&Lock{Client: a, Path: "/l"}).Acquire(r.ctx)
		r.check(err)
		r.check(b.Delete(r.ctx, h.Path, client.AnyVersion))
		<-h.Context().Done()
		r.want(context.Cause(h.Context()), ErrRemoved)
		r.check(h.Release())

		h, err = (&Lock{Client: a, Path: "/l"}).Acquire(r.ctx)
		r.check(err)
		if _, err = b.Set(r.ctx, h.Path, []byte("x"), client.AnyVersion); err != nil || h.Context().Err() != nil {
			t.Errorf("changed data: %v, %v", err, h.Context().Err())
		}
		r.server.Expire(a.SessionID())
		<-h.Context().Done()
		r.want(context.Cause(h.Context()), zk.ErrSessionExpired)
		r.check(h.Release())
	})
}

func TestReadersAndWriters(t *testing.T) {
	for _, names := range []Names{CuratorNames, KazooNames} {
		bubble(t, func(r *rig) {
			l := RWLock{Client: r.client(), Path: "/rw", Names: names}
			first, err := l.Read(r.ctx)
			r.check(err)
			second, err := l.Read(r.ctx)
			r.check(err)
			got := make(chan string, 2)
			take := func(name string, f func(context.Context) (*Held, error)) {
				h, err := f(r.ctx)
				if err != nil {
					r.Error(err)
				}
				got <- name
				time.Sleep(time.Second)
				if err := h.Release(); err != nil {
					r.Error(err)
				}
			}
			go take("writer", l.Write)
			synctest.Wait()
			time.Sleep(time.Millisecond)
			go take("late reader", l.Read)
			synctest.Wait()
			if len(got) != 0 {
				t.Errorf("%s does not wait for readers", <-got)
			}
			r.check(errors.Join(first.Release(), second.Release()))
			if a, b := <-got, <-got; a != "writer" || b != "late reader" {
				t.Errorf("first %s, then %s", a, b)
			}
			time.Sleep(2 * time.Second)
		})
	}
}

func TestNames(t *testing.T) {
	const n = "0000000007"
	for _, tt := range []struct {
		there string
		names Names
		use   use
		want  string // part of the name; "": a mixture
	}{
		{"", AnyNames, useLock, "-lock-"},
		{"", KazooNames, useLock, "__lock__"},
		{"", AnyNames, useElection, "-latch-"},
		{"_c_1-lock-" + n, AnyNames, useLock, "-lock-"},
		{"_c_1-lock-" + n, AnyNames, useElection, "-lock-"},
		{"_c_1-lock-" + n, KazooNames, useLock, ""},
		{"_c_1-lock-" + n, AnyNames, useRead, ""},
		{"ab__lock__" + n, AnyNames, useLock, "__lock__"},
		{"ab__lock__" + n, AnyNames, useRead, "__rlock__"},
		{"ab__rlock__" + n, AnyNames, useWrite, "__lock__"},
		{"ab__lock__" + n, CuratorNames, useLock, ""},
		{"_c_1-__READ__" + n, AnyNames, useLock, "-__WRIT__"},
		{"_c_1-latch-" + n, AnyNames, useLock, "-latch-"},
		{"_c_1-latch-" + n, CuratorMutexNames, useElection, ""},
		{"", CuratorMutexNames, useElection, "-lock-"},
		{"", CuratorReadWriteNames, useLock, "-__WRIT__"},
		{"lock-" + n, AnyNames, useElection, "-lock-"},
		{"x-72057594037927936-" + n, AnyNames, useLock, ""},
		{"n_" + n, AnyNames, useElection, ""},
		{"_c_1-lease-" + n, AnyNames, useLock, ""},
		{"ab__lock__" + n + " _c_1-lock-" + n, AnyNames, useLock, ""},
		{"config readme-" + n, KazooNames, useElection, "__lock__"},
	} {
		there, err := countWaiters(strings.Fields(tt.there))
		var s *scheme
		if err == nil {
			s, err = tt.names.choose(tt.use, there)
		}
		base := ""
		if err == nil {
			base, _ = s.base(tt.use)
		}
		if (tt.want == "") != errors.Is(err, ErrMixed) || tt.want != "" && !strings.HasSuffix(base, tt.want) {
			t.Errorf("%q, names %d, use %d: %q, %v, want %q", tt.there, tt.names, tt.use, base, err, tt.want)
		}
	}
}

func TestSemaphore(t *testing.T) {
	for _, names := range []Names{AnyNames, KazooNames} {
		bubble(t, func(r *rig) {
			const n, leases = 12, 3
			inside, most := 0, 0
			done := make(chan error, n)
			for range n {
				s := Semaphore{Client: r.client(), Path: "/s", Leases: leases, Names: names}
				go func() {
					h, err := s.Acquire(r.ctx)
					if err == nil {
						r.count(func() {
							inside++
							most = max(most, inside)
						})
						time.Sleep(time.Second)
						r.count(func() { inside-- })
						err = h.Release()
					}
					done <- err
				}()
			}
			for range n {
				r.check(<-done)
			}
			if most != leases {
				t.Errorf("%d at a time have one of %d leases", most, leases)
			}
			full := Semaphore{Client: r.client(), Path: "/full", Leases: 1, Names: names}
			h, err := full.Acquire(r.ctx)
			r.check(err)
			short, stop := context.WithTimeout(r.ctx, time.Second)
			defer stop()
			_, err = full.Acquire(short)
			r.want(err, context.DeadlineExceeded)
			if h.Context().Err() != nil {
				t.Error("who gives up takes somebody else's lease along")
			}
			r.check(h.Release())
			_, err = (&Semaphore{Client: r.client(), Path: "/s"}).Acquire(r.ctx)
			if err == nil {
				t.Error("a semaphore without leases")
			}
			if names == KazooNames {
				_, err := (&Semaphore{Client: r.client(), Path: "/s", Leases: 2, Names: names}).Acquire(r.ctx)
				r.want(err, ErrLeases)
			}
		})
	}
}

func TestElection(t *testing.T) {
	bubble(t, func(r *rig) {
		e := Election{Client: r.client(), Path: "/e"}
		seen := make(chan string, 10)
		ctx, stop := context.WithCancel(r.ctx)
		over := make(chan error, 1)
		go func() {
			for l, err := range e.Observe(ctx) {
				if err != nil {
					over <- err
					return
				}
				seen <- string(l.Value)
			}
		}()
		if who := <-seen; who != "" {
			t.Errorf("%q leads before anybody stands", who)
		}
		h, err := e.Campaign(r.ctx, []byte("anna"))
		r.check(err)
		next := make(chan *Held)
		go func() {
			h, err := (&Election{Client: r.client(), Path: "/e"}).Campaign(r.ctx, []byte("bob"))
			if err != nil {
				r.Error(err)
			}
			next <- h
		}()
		synctest.Wait()
		l, err := e.Leader(r.ctx)
		if err != nil || string(l.Value) != "anna" || l.Token != h.Token {
			t.Errorf("%+v, %v", l, err)
		}
		r.check(h.Release())
		b := <-next
		synctest.Wait()
		r.check(b.Release())
		synctest.Wait()
		got := ""
		for len(seen) > 0 {
			got += <-seen + ","
		}
		if got != "anna,bob,," {
			t.Errorf("seen: %s", got)
		}
		stop()
		r.want(<-over, context.Canceled)
	})
}

func TestBarriers(t *testing.T) {
	bubble(t, func(r *rig) {
		b := Barrier{Client: r.client(), Path: "/x/b"}
		r.check(b.Wait(r.ctx))
		r.check(errors.Join(b.Set(r.ctx), b.Set(r.ctx)))
		through := make(chan error, 1)
		go func() { through <- b.Wait(r.ctx) }()
		synctest.Wait()
		if len(through) != 0 {
			t.Error("it lets through what comes")
		}
		r.check(errors.Join(b.Lift(r.ctx), b.Lift(r.ctx)))
		r.check(<-through)

		const n = 5
		entered, left := 0, 0
		done := make(chan error, n)
		for i := range n {
			d := DoubleBarrier{Client: r.client(), Path: "/d", Members: n}
			go func() {
				time.Sleep(time.Duration(i) * time.Second)
				err := d.Enter(r.ctx)
				r.count(func() { entered++ })
				time.Sleep(time.Duration(i+1) * time.Second)
				r.count(func() {
					if entered != n {
						r.Errorf("%d of %d are inside", entered, n)
					}
				})
				err = errors.Join(err, d.Leave(r.ctx))
				r.count(func() { left++ })
				done <- err
			}()
		}
		for range n {
			r.check(<-done)
		}
		if names := r.children(b.Client, "/d"); left != n || len(names) != 0 {
			t.Errorf("%d have left, and %q is there", left, names)
		}
	})
}

func TestValue(t *testing.T) {
	bubble(t, func(r *rig) {
		const n = 10
		done := make(chan error, n)
		for range n {
			v := Value[int]{Client: r.client(), Path: "/deep/count"}
			go func() {
				_, err := v.Update(r.ctx, func(i int) (int, error) { return i + 1, nil })
				done <- err
			}()
		}
		for range n {
			r.check(<-done)
		}
		v := Value[int]{Client: r.client(), Path: "/deep/count"}
		got, version, err := v.Get(r.ctx)
		if got != n || err != nil {
			t.Errorf("%d, %v", got, err)
		}
		_, err = v.Set(r.ctx, 1, version-1)
		r.want(err, zk.ErrBadVersion)
		_, err = v.Set(r.ctx, 1, Missing)
		r.want(err, zk.ErrNodeExists)

		text := Value[string]{Client: v.Client, Path: "/text", Codec: Text()}
		var seen []string
		for s, err := range text.Watch(r.ctx) {
			if seen = append(seen, fmt.Sprint(s, err)); len(seen) == 3 {
				break
			}
			go func() {
				if _, err := text.Set(r.ctx, strings.Repeat("x", len(seen)), client.AnyVersion); err != nil {
					r.Error(err)
				}
			}()
		}
		if len(seen) != 3 || seen[1] != "x<nil>" || seen[2] != "xx<nil>" || !strings.Contains(seen[0], zk.ErrNoNode.Error()) {
			t.Errorf("%q", seen)
		}
		synctest.Wait()
	})
}

// A name with a slash would leave a container in the group, which would look like a member.
func TestGroupRefusesNameWithSlash(t *testing.T) {
	bubble(t, func(r *rig) {
		g := Group[string]{Client: r.client(), Path: "/g"}
		_, err := g.Join(r.ctx, "rack/host", "here")
		r.want(err, zk.ErrBadArguments)
		if members, err := g.Members(r.ctx); err != nil || len(members) != 0 {
			t.Errorf("members: %+v, %v", members, err)
		}
	})
}

func TestGroup(t *testing.T) {
	bubble(t, func(r *rig) {
		a, b := r.client(), r.client()
		ga, gb := Group[string]{Client: a, Path: "/g"}, Group[string]{Client: b, Path: "/g"}
		ha, err := ga.Join(r.ctx, "one", "here")
		r.check(err)
		hb, err := gb.Join(r.ctx, "two", "there")
		r.check(err)
		if _, err := a.Create(r.ctx, "/g/foreign", []byte("{"), client.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
		m, err := ga.Members(r.ctx)
		if err != nil || len(m) != 3 || m["one"].Value != "here" || m["two"].Value != "there" || m["foreign"].Err == nil {
			t.Errorf("%+v, %v", m, err)
		}
		again, err := gb.Join(r.ctx, "one", "restarted") // its predecessor lives
		r.check(err)
		<-ha.Context().Done()
		r.want(context.Cause(ha.Context()), ErrRemoved)
		r.check(ha.Release())
		if again.Context().Err() != nil {
			t.Error("whoever was replaced takes its successor along")
		}
		count := 0
		for m, err := range ga.Watch(r.ctx) {
			r.check(err)
			if count++; len(m) != 4-count {
				t.Errorf("%d members after %d changes", len(m), count-1)
			}
			if count == 3 {
				break
			}
			r.check([]*Held{hb, again}[count-1].Release())
		}
	})
}

func TestCache(t *testing.T) {
	bubble(t, func(r *rig) {
		c := r.client()
		for i := range 1000 {
			r.server.Do(zk.OpCreate, fmt.Sprintf("/n%d", i), fmt.Sprint(i))
			if i%10 == 0 {
				r.server.Do(zk.OpCreate, fmt.Sprintf("/n%d/below", i), "x")
			}
		}
		k, err := NewCache(r.ctx, r.client(), "/", Text())
		r.check(err)
		defer k.Close()
		if e, ok := k.Get("/n990/below"); !ok || e.Value != "x" {
			t.Errorf("%+v %v", e, ok)
		}
		changed := k.Changed()
		_, err = c.Set(r.ctx, "/n5", []byte("new"), client.AnyVersion)
		r.check(err)
		<-changed
		if e, _ := k.Get("/n5"); e.Value != "new" {
			t.Errorf("%+v", e)
		}
		r.server.DropAll()
		r.server.Do(zk.OpDelete, "/n7", "")
		r.server.Do(zk.OpCreate, "/fresh", "f")
		time.Sleep(10 * time.Second)
		_, gone := k.Get("/n7")
		e, there := k.Get("/fresh")
		n := 0
		for range k.All() {
			n++
		}
		if gone || !there || e.Value != "f" || n < 1100 {
			t.Errorf("after a lost connection: %v %v %+v, %d nodes", gone, there, e, n)
		}
	})
}

func TestKeep(t *testing.T) {
	bubble(t, func(r *rig) {
		runs, enough := 0, errors.New("enough")
		err := Keep(r.ctx, "a:1", client.Options{Dial: r.server.Dial}, func(ctx context.Context, c *client.Client) error {
			if runs++; runs == 3 {
				return enough
			}
			r.server.Expire(c.SessionID())
			<-ctx.Done()
			if cause := context.Cause(ctx); !errors.Is(cause, zk.ErrSessionExpired) {
				t.Errorf("ended with %v", cause)
			}
			return nil
		})
		if runs != 3 || err != enough {
			t.Errorf("%d runs, %v", runs, err)
		}
		ctx, stop := context.WithTimeout(r.ctx, time.Second)
		defer stop()
		r.want(Keep(ctx, "a:1", client.Options{Dial: r.server.Dial}, func(ctx context.Context, _ *client.Client) error {
			<-ctx.Done()
			return ctx.Err()
		}), context.DeadlineExceeded)
	})
}

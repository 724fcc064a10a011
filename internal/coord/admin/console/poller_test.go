package console

import (
	"context"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/virtualtime"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// TestHungMember follows a page in virtual time. Server 3 stops answering after a minute.
func TestHungMember(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	r.Members[0].Close() // its goroutines cannot talk to those in virtual time
	virtualtime.Test(t, func(t *testing.T) {
		c := New(r.sites[0].pages.Config)
		defer c.Close()
		stop := time.Now().Add(time.Minute)
		c.members.figures.ask = func(ctx context.Context, id uint64, addr string) (said, error) {
			if id == 3 && time.Now().After(stop) {
				<-ctx.Done()
				return nil, silence{addr}
			}
			return said{}, nil
		}
		var last, reported time.Time
		view := func(c *Console, v *visit) (any, error) {
			now := c.members.figures.get(v, map[uint64]string{2: "", 3: ""})
			if row := rowOf(2, now[2]); !last.IsZero() && (row.Rate < 0 || time.Since(last) > 3*time.Second) {
				t.Errorf("%v after the last update, server 2 has the rate %v", time.Since(last), row.Rate)
			}
			last = time.Now()
			if reported.IsZero() && now[3].err != nil {
				reported = last
			}
			return loginView{}, nil
		}
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		request := httptest.NewRequestWithContext(ctx, "GET", "/ui/?live=x", nil)
		c.stream(httptest.NewRecorder(), request, &page{name: "login", view: view})
		if after := reported.Sub(stop); after < 0 || after > 7*time.Second {
			t.Errorf("the hung server is reported after %v", after)
		}
	})
}

// TestRateAfterPause: a page that is updated rarely has rates, and no outdated answers.
func TestRateAfterPause(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		hang := false
		p := poller[int]{rounds: &rounds{ctx: t.Context()}}
		p.ask = func(ctx context.Context, _ uint64, _ string) (int, error) {
			if hang {
				<-ctx.Done()
			}
			return 7, ctx.Err()
		}
		defer p.rounds.wg.Wait()
		members := map[uint64]string{1: ""}
		p.get(&visit{}, members)
		time.Sleep(20 * time.Second)
		if a := p.get(&visit{}, members)[1]; a.earlier != 7 || a.seconds != 20 {
			t.Errorf("after a pause: %+v", a)
		}
		time.Sleep(20 * time.Second)
		hang = true
		if all := p.get(&visit{}, members); len(all) != 0 {
			t.Errorf("outdated: %+v", all)
		}
	})
}

// TestKilledMember: the answer that a server gave just before it was killed does not make it a running one.
func TestKilledMember(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, nil)
	s := r.sites[0]
	poll.Until(t, "all servers answer", func() bool {
		page := s.browser(t).get("").main()
		return strings.Contains(page, "Healthy") && strings.Count(page, "1.2.3") == 3
	})
	s.pages.members.figures.keep()
	r.Members[2].Close()
	poll.Until(t, "server 3 is disconnected", func() bool { return !admin.StatusOf((*public.Replica)(s.Replica)).Members[2].Connected })
	poll.Until(t, "the overview says so", func() bool {
		page := s.browser(t).get("").main()
		return strings.Contains(page, "Server 3") && strings.Contains(page, "start it") &&
			!strings.Contains(page, "it is running")
	})
}

// keep postpones the next round.
func (p *poller[T]) keep() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.began = time.Now().Add(time.Hour)
}

// TestNewSession: a client that has connected since the members were asked is not disconnected.
func TestNewSession(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	s := r.sites[0]
	b := s.browser(t)
	poll.Until(t, "the server has listed its clients", func() bool {
		return !strings.Contains(b.get("clients").main(), "not listed")
	})
	s.pages.members.clients.keep()
	asked := time.Now()
	poll.Until(t, "a later ctime", func() bool { return time.Now().UnixMilli() > asked.UnixMilli() })
	c := r.client()
	r.Create(c, "/lock", "", zk.ModePersistent)
	r.Create(c, "/lock/x-lock-", "", zk.ModeEphemeralSequential)
	for _, page := range []string{"locks?path=/lock", "tree?path=/lock/x-lock-0000000000"} {
		b.get(page).has(200, "session "+sessionID(c.SessionID()))
	}
	if got := (places{complete: asked}).of(1, asked.Add(-time.Second)); got != "disconnected session" {
		t.Errorf("an older session without a connection is %q", got)
	}
}

// TestSlowRequestOfDeletedZnode: no ACL hides a path that is gone.
func TestSlowRequestOfDeletedZnode(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(c *server.Config, _ *Config) { c.SlowRequest = time.Nanosecond })
	c := r.client()
	r.Create(c, "/bench", "", zk.ModePersistent)
	r.Create(c, "/bench/n", "", zk.ModePersistent)
	if _, err := c.DeleteAll(t.Context(), "/bench", client.DeleteAllOptions{}); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the path is shown", func() bool {
		_, slow, _ := strings.Cut(r.sites[0].browser(t).get("").main(), "Slow requests")
		return strings.Contains(slow, "/bench/n") && !strings.Contains(slow, "permission")
	})
}

package console

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// TestWhatMembersSay reads the very lines that a server gives.
func TestWhatMembersSay(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, nil)
	s := r.sites[0]
	c := r.client()
	r.Create(c, "/a", "", zk.ModePersistent)
	poll.Until(t, "the request is counted", func() bool { return s.Server.Connections()[0].Received > 0 })
	f := parseFigures(string(s.pages.Operator.Word("mntr", nil)))
	if f["server_state"] != "standalone" || f.int("znode_count") < 2 || f.int("num_alive_connections") != 1 || !strings.Contains(f["version"], "1.2.3") || f.int("none") != 0 {
		t.Errorf("mntr: %v", f)
	}
	all := parseConnections(string(s.pages.Operator.Word("cons", nil)), 7)
	if len(all) != 1 {
		t.Fatalf("cons: %+v", all)
	}
	own := s.pages.members.own()[0]
	if o := all[0]; o.Client != own.Client || o.Session != c.SessionID() || o.Server != 7 || o.Received != own.Received || o.Op != "CREA" || o.Watches != -1 || !o.Since.Equal(own.Since.Truncate(time.Millisecond)) {
		t.Errorf("cons: %+v, and the server knows %+v", o, own)
	}
}

func TestParse(t *testing.T) {
	all := parseConnections("garbage\n\n /[2001:db8::1]:4242[1](queued=3,recved=5,sent=5,sid=0xffffffffffffff01,lop=GETD,est=1767225600000,to=10000,lcxid=0x4,lzxid=0x9,lresp=1767225601000,llat=1,minlat=0,avglat=2,maxlat=30)\n"+
		" /192.0.2.7:1[0](queued=0,recved=1,sent=0)\n /192.0.2.7:2", 3)
	if len(all) != 2 {
		t.Fatalf("%+v", all)
	}
	if o := all[0]; o.Client != "[2001:db8::1]:4242" || o.Session != -255 || o.Queued != 3 || o.Received != 5 || o.AvgMs != 2 || o.MaxMs != 30 || o.Since.UnixMilli() != 1767225600000 {
		t.Errorf("%+v", o)
	}
	f := parseFigures("zk_version\t3.9.5-x, built on y\nzk_avg_latency\t0.25\nzk_3_standby_behind\t7\nnonsense\nstandby_behind{key=\"4\"}\t8.0\n")
	if k := f.keyed("standby_behind"); f["version"] != "3.9.5-x, built on y" || f.float("avg_latency") != 0.25 || len(k) != 2 || k[3] != 7 || k[4] != 8 {
		t.Errorf("%v, %v", f, f.keyed("standby_behind"))
	}
}

// forget has a console ask the other servers anew when somebody looks.
func (s *site) forget() {
	s.pages.members.figures.expire()
	s.pages.members.clients.expire()
}

// TestEnsemble: each server's pages show all servers and their clients.
func TestEnsemble(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, nil)
	follower := r.Which("follower")
	var asked *site
	clients := map[uint64]*client.Client{}
	for i, s := range r.sites {
		if s.Member == follower {
			asked = s
		}
		clients[uint64(i+1)] = r.Client(s.Member, client.Options{})
	}
	b := asked.browser(t)
	poll.Until(r.t, "a follower shows all servers", func() bool {
		asked.forget()
		main := text(b.get("").first("table"))
		return strings.Count(main, " follower ")+strings.Count(main, " leader ") == 3 && strings.Count(main, "1.2.3") == 3 && strings.Contains(main, r.Members[0].Addr) && strings.Contains(main, r.Members[2].Addr)
	})
	poll.Until(r.t, "and all clients", func() bool {
		asked.forget()
		main := b.get("clients").main()
		for id, c := range clients {
			if !strings.Contains(main, fmt.Sprintf("%s %d ", sessionID(c.SessionID()), id)) {
				return false
			}
		}
		return true
	})
	for _, c := range clients {
		b.get("clients?session="+sessionID(c.SessionID())).has(200, "Client 127.0.0.1:")
		_ = c.Close() // while somebody can hear of it
	}

	// Without a majority a server still answers, and says so.
	left := r.sites[0]
	b = left.browser(t)
	for _, m := range r.Members[1:] {
		m.Close()
	}
	poll.Until(r.t, "the last one knows that it is alone", func() bool {
		return !left.Server.HasLeader() && !left.Server.IsServing()
	})
	for i := range allPages() {
		link := strings.TrimSuffix(allPages()[i].pattern, "{$}")
		quick := false
		for range 3 { // a busy machine may hold one up
			began := time.Now()
			a := b.get(link)
			if quick = time.Since(began) < 2*time.Second; quick {
				if all := text(a.doc); a.Code != 200 || !strings.Contains(all, "is not serving requests") {
					t.Errorf("%q: %d %s", link, a.Code, all)
				}
				break
			}
		}
		if !quick {
			t.Errorf("%q takes too long", link)
		}
	}
	poll.Until(r.t, "the overview says what is wrong", func() bool {
		left.forget()
		main := b.get("").main()
		return strings.Contains(main, "no quorum") && strings.Contains(main, "Server 2") && strings.Contains(main, "Server 3") && !strings.Contains(main, "Healthy")
	})
}

// TestSilentMember: a member whose clients get no answer is no ensemble that is well, and holds up no page.
func TestSilentMember(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, nil)
	s := r.sites[0]
	hang := make(chan struct{})
	t.Cleanup(func() { close(hang) })
	figures := &s.pages.members.figures
	usual := figures.ask
	figures.ask = func(ctx context.Context, id uint64, addr string) (said, error) {
		switch id {
		case 2:
			<-hang
		case 3:
			return nil, silence{addr}
		}
		return usual(ctx, id, addr)
	}
	b := s.browser(t)
	poll.Until(r.t, "the overview tells of both", func() bool {
		main := b.get("").main()
		return strings.Contains(main, "no response yet") && strings.Contains(main, "Server 3 : no response on client address") && !strings.Contains(main, "Healthy")
	})
}

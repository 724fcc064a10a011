package standby

import (
	"context"
	"encoding/binary"
	"io"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// onlyOpen has all election ports refuse connections but that of zk1, once open is closed.
func (s *server) onlyOpen(open chan struct{}) {
	dial := s.o.Dial
	s.o.Dial = func(addr string) (net.Conn, error) {
		select {
		case <-open:
			if addr == "zk1:3888" {
				return dial(addr)
			}
		default:
		}
		return nil, syscall.ECONNREFUSED
	}
}

// TestFence: a server that starts with its original configuration gets the new one before its election can end, unless it has
// had a leader of its own, or this server may have missed a rollback.
func TestFence(t *testing.T) {
	const ours = 1 + tree.EpochGap
	for name, c := range map[string]struct {
		epoch          int64
		unsure, fenced bool
	}{
		"stopped at the cutover": {epoch: 1, fenced: true},
		"a standby until now":    {epoch: ours, fenced: true},
		"went on by itself":      {epoch: 2},
		"led after the standby":  {epoch: ours + 1},
		"lost contact":           {epoch: ours, unsure: true},
	} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			open := make(chan struct{})
			s.onlyOpen(open)
			s.unsure.Store(c.unsure)
			s.Go(s.KeepCalling)
			time.Sleep(time.Minute)
			close(open)
			began, nc := time.Now(), (<-s.dialed).nc
			bare := make([]byte, 4+40)
			if _, err := zab.ReadGreeting(nc); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadFull(nc, bare); err != nil || binary.BigEndian.Uint32(bare) != 40 {
				t.Fatalf("the first vote is %x, %v; want one without a configuration", bare, err)
			}
			say(t, nc, zab.Vote{Role: zab.RoleLooking, Leader: 1, Round: 1, Epoch: c.epoch, Config: []byte(oldLines + "version=0")})
			_ = nc.SetReadDeadline(began.Add(200 * time.Millisecond)) // it is open
			v, err := zab.ReadVote(nc)
			lines, version := member.ParseConfig(string(v.Config))
			if fenced := err == nil && lines[1].Observer && version == ours<<32; fenced != c.fenced || !fenced && err == nil {
				t.Errorf("it is told %q, %v", v.Config, err)
			}
			if c.fenced {
				s.wantLog("fencing an old ZooKeeper server")
			}
		}))
	}
}

// TestFenceAfterASilentStandbyStops: it may restart with its original configuration at once. Only a server that keeps
// hanging up is called less often.
func TestFenceAfterASilentStandbyStops(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		open := make(chan struct{})
		close(open)
		s.onlyOpen(open)
		s.Go(s.KeepCalling)
		hangUpAfter := func(nc net.Conn, d time.Duration) (next net.Conn, pause time.Duration) {
			s.Go(func() { _, _ = io.Copy(io.Discard, nc) })
			time.Sleep(d)
			_ = nc.Close()
			closed := time.Now()
			return (<-s.dialed).nc, time.Since(closed)
		}
		nc := (<-s.dialed).nc
		for i, c := range []struct {
			up      time.Duration
			backOff bool
		}{{time.Millisecond, false}, {time.Millisecond, true}, {time.Millisecond, true}, {time.Minute, false}} {
			var pause time.Duration
			if nc, pause = hangUpAfter(nc, c.up); c.backOff && pause < callRetry || !c.backOff && pause > callEvery {
				t.Errorf("call %d lasted %v, and the next one came after %v", i+1, c.up, pause)
			}
		}
		_ = nc.Close()
	})(t)
}

// TestDiverged: joining never overwrites what an old server has committed by itself. The handover was in epoch 3.
func TestDiverged(t *testing.T) {
	const ours = 1 + tree.EpochGap
	for zxid, refused := range map[int64]bool{1<<32 | 9: false, 2 << 32: false, 2<<32 | 1: true, 3<<32 | 1: false, 4<<32 | 1: true, (ours+1)<<32 | 1: true, (ours + 2) << 32: true} {
		bubble(func(t *testing.T, s *server) {
			z := newZooKeeper(s, 1)
			z.im, z.epoch = z.tree.Import(zxid), zxid>>32
			z.join()
			if why := s.Refused()[1]; (why == errDiverged.Error()) != refused || refused && len(z.said)+len(s.begun)+len(s.promised) > 0 {
				t.Errorf("at 0x%x: refused for %q; it has heard %v, epochs begun: %v", zxid, why, z.said, s.begun)
			}
			z = newZooKeeper(s, 1) // with an empty directory
			z.join()
			if z.want("snap", "follows"); len(s.Refused()) > 0 {
				t.Errorf("still refused: %v", s.Refused())
			}
		})(t)
	}
}

// TestHosts: a server joins from an address of its name, or from the one from which the server of that name calls.
func TestHosts(t *testing.T) {
	for name, c := range map[string]struct {
		resolves, callsFrom string
		admitted            bool
	}{
		"its own address":    {resolves: "10.0.0.1", admitted: true},
		"a second address":   {resolves: "10.9.9.1", callsFrom: "10.0.0.1:5", admitted: true},
		"a copy of its myid": {resolves: "10.9.9.1", callsFrom: "10.9.9.1:5"},
		"no call":            {resolves: "10.9.9.1"},
	} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			s.o.Lookup = func(context.Context, string) ([]string, error) { return []string{"10.8.8.8", c.resolves}, nil }
			z := newZooKeeper(s, 1)
			if z.join(); len(s.dialed) > 0 {
				g, err := zab.ReadGreeting((<-s.dialed).nc)
				if err != nil || g.SID >= 0 || g.Addrs[0] != "new1:2888" {
					t.Errorf("it is asked to call with %+v, %v", g, err)
				}
				if c.callsFrom != "" {
					s.greet(1, c.callsFrom, "zk1:3888")
				}
			}
			time.Sleep(callTimeout)
			synctest.Wait()
			if why := s.Refused()[1]; (len(z.said) > 0) != c.admitted || !c.admitted && !strings.Contains(why, "not an address of zk1") {
				t.Errorf("it has heard %v; refused for %q", z.said, why)
			}
		}))
	}
}

// TestReturning: session expiry is suspended from an old server's vote until it follows, but not forever.
func TestReturning(t *testing.T) {
	bubble(func(t *testing.T, s *server) {
		want := func(held bool) {
			t.Helper()
			if synctest.Wait(); s.Returning()[101] != held {
				t.Errorf("held: %v", s.Returning())
			}
		}
		nc := s.greet(101, "10.0.0.101:40000", "zk101:3888")
		want(false)
		say(t, nc, question)
		wantLeader(t, nc, zab.RoleLeading, number)
		want(true)
		z := newZooKeeper(s, 101)
		z.join()
		want(false)
		z.leave()
		say(t, nc, question)
		wantLeader(t, nc, zab.RoleLeading, number)
		time.Sleep(minInitTimeout)
		want(true)
		time.Sleep(minInitTimeout)
		want(false)
	})(t)
}

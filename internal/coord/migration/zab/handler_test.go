package zab

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopherwood/zk"
)

// fakeLeader is a Leader with some transactions that records its calls.
type fakeLeader struct {
	follower
	h    *Handler
	out  []Packet
	snap bool
}

func (l *fakeLeader) Send(p *Packet) {
	q := *p
	q.Data = bytes.Clone(p.Data)
	l.out = append(l.out, q)
}
func (l *fakeLeader) Joins(sid, epoch int64) (int64, error) {
	l.say("%d joins, epoch %d", sid, epoch)
	return 3, nil
}
func (l *fakeLeader) AckEpoch(zxid int64) error {
	l.say("behind 0x%x", zxid)
	if l.snap {
		l.h.Snap(0x200000001)
	} else {
		l.h.Diff(0x200000002)
		l.h.Txn(0x200000001, []byte("a"))
	}
	l.h.Txn(0x200000002, []byte("b"))
	return l.h.CaughtUp("server.1=…")
}
func (l *fakeLeader) Alive(int64)                   {}
func (l *fakeLeader) Heard(session int64, ms int32) { l.say("heard %d %d", session, ms) }
func (l *fakeLeader) Revalidate(session int64, ms int32) {
	l.say("is %d alive? %d", session, ms)
	l.h.Revalidated(session, session == 7)
}
func (l *fakeLeader) Request(session int64, cxid int32, op zk.OpCode, body []byte, auth []zk.ID) error {
	l.say("%d asks %d: %v %q %v", session, cxid, op, body, auth)
	return nil
}
func (l *fakeLeader) Sync() { l.say("sync") }

// talk relays packets between the two sides until both are idle.
func talk(t *testing.T, l *fakeLeader, pupil *Learner, said *[]Packet) {
	t.Helper()
	for len(l.out)+len(*said) > 0 {
		down, up := l.out, *said
		l.out, *said = nil, nil
		for i := range up {
			if err := l.h.Receive(&up[i]); err != nil {
				t.Fatal(err)
			}
		}
		for i := range down {
			if err := pupil.Receive(&down[i]); err != nil {
				t.Fatal(err)
			}
			if pupil.Loads() {
				pupil.Loaded()
			}
		}
	}
}

// fakeHost is a Host whose packets go to a Handler.
type fakeHost struct {
	follower
	out []Packet
}

func (p *fakeHost) Send(q *Packet) {
	r := *q
	r.Data = bytes.Clone(q.Data)
	p.out = append(p.out, r)
}

// TestHandler has a Handler bring a Learner up to date, and serve it.
func TestHandler(t *testing.T) {
	for _, snap := range []bool{false, true} {
		l, p := &fakeLeader{snap: snap}, &fakeHost{}
		l.h = Handle(l)
		learner := Join(Options{SID: 9, Zxid: 0x100000005, Epoch: 2}, p)
		talk(t, l, learner, &p.out)
		l.h.Txn(0x200000003, []byte("c"))
		l.h.Ping(0x200000003)
		learner.Revalidate(7, 4000)
		learner.Revalidate(8, 4000)
		learner.Forward(7, 5, zk.OpDelete, []byte("x"), []zk.ID{{Scheme: "ip", ID: "::1"}})
		learner.Sync(7)
		l.h.Synced()
		talk(t, l, learner, &p.out)
		if want := []string{"9 joins, epoch 2", "behind 0x100000005", "follows", "is 7 alive? 4000", "is 8 alive? 4000", `7 asks 5: delete "x" [{ip ::1}]`, "sync", "heard 7 5000"}; !slices.Equal(l.said, want) {
			t.Errorf("snapshot %t: the leader heard\n%s", snap, strings.Join(l.said, "\n"))
		}
		want := []string{"txn 0x200000001 a", "txn 0x200000002 b", `exact "server.1=…"`, "follows", "txn 0x200000003 c", "synced", "session 7 alive true", "session 8 alive false"}
		if snap {
			want = want[1:]
		}
		if !slices.Equal(p.said, want) || learner.Epoch() != 3 {
			t.Errorf("snapshot %t: the learner heard\n%s", snap, strings.Join(p.said, "\n"))
		}
	}
}

// TestHandlerRefuses: an invalid packet from a learner ends the connection with a clear error.
func TestHandlerRefuses(t *testing.T) {
	info := Packet{Kind: KindObserverInfo, Data: make([]byte, 20)}
	where := Packet{Kind: KindAckEpoch}
	for name, packets := range map[string][]Packet{
		"nobody":             {{Kind: KindObserverInfo, Data: make([]byte, 7)}},
		"a request at once":  {{Kind: KindRequest, Data: make([]byte, 16)}},
		"no transaction":     {info, {Kind: KindAck}},
		"half a session":     {info, where, {Kind: KindRevalidate, Data: make([]byte, 11)}},
		"half a request":     {info, where, {Kind: KindRequest, Data: make([]byte, 15)}},
		"a leader's packet":  {info, where, {Kind: KindInform}},
		"something unknown":  {info, where, {Kind: 77}},
		"twice who it is":    {info, info},
		"its number, and up": {info, where, where},
	} {
		l := &fakeLeader{}
		l.h = Handle(l)
		for i := range packets {
			err := l.h.Receive(&packets[i])
			if last := i == len(packets)-1; (err != nil) != last {
				t.Errorf("%s: packet %d: %v", name, i, err)
			}
			if err != nil && !strings.HasPrefix(fmt.Sprint(err), "zab: a follower sent a packet of kind") {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if err := Handle(&fakeLeader{}).CaughtUp(""); err == nil {
		t.Error("a learner has caught up before it came")
	}
}

package server

import (
	"testing"

	"gopherwood/internal/coord/state/tree"
)

// TestEndOnItsWay: a client comes back while its session's end is in the log already. It is told that the session is gone,
// and not that it has one.
func TestEndOnItsWay(t *testing.T) {
	e := newEnsemble(t, 2, nil)
	c := e.client(0)
	again := newClient(t, e.dial(1))
	again.session, again.passwd = c.session, c.passwd
	end := tree.Command{Kind: tree.KindExpire, Term: testTerm, Sessions: []int64{c.session}}
	e.hold()
	go func() {
		e.step(1, 1) // the quorum check
		e.await(1)   // the takeover
		if err := e.members[0].Propose(end.Append(nil), nil); err != nil {
			t.Error(err)
		}
		e.step(2, 1)
		e.await(2)
		e.release()
	}()
	if r := again.connect(); r.SessionID != 0 {
		t.Errorf("the client is told that it has session 0x%x", r.SessionID)
	}
	c.ended()
}

// TestReturns: a client that gave up waiting at one server needs one takeover at the next.
func TestReturns(t *testing.T) {
	r := returns{recentNs: 100, atNs: map[int64]int64{}}
	r.note(1, 1000)
	r.note(2, 1050)
	if !r.isRecent(1, 1100) || r.isRecent(1, 1101) || r.isRecent(3, 1000) {
		t.Error("what is recent is wrong")
	}
	r.note(3, 1200)
	if len(r.atNs) != 1 {
		t.Errorf("%d sessions are remembered", len(r.atNs))
	}
}

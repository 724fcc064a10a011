package server

import (
	"testing"

	"gopherwood/zk"
)

func TestShedSparesNewcomersAndThenLockHolders(t *testing.T) {
	e := newEnsemble(t, 1, nil)
	s := e.members[0].server
	newcomer, holder, plain := e.client(0), e.client(0), e.client(0)
	holder.create("/lock", "", zk.ModeEphemeral)
	e.do(func() {
		for _, c := range s.conns() {
			c.mu.Lock()
			if c.session != newcomer.session {
				c.acceptNs -= int64(shedRest)
			}
			c.mu.Unlock()
		}
	})
	for i, c := range []*rawClient{plain, holder, newcomer} {
		if movable, closed := Shed(s, func(int) int { return 1 }); movable != 3-i || closed != 1 {
			t.Fatalf("round %d closes %d of %d", i, closed, movable)
		}
		c.ended()
	}
	if e.back(0, holder) == nil {
		t.Error("a session has ended with its connection")
	}
}

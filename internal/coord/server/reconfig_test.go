package server

import (
	"testing"

	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

// recordedReconfig is a Replicator that records the target of a reconfig.
type recordedReconfig struct {
	Replicator
	target []replica.Member
}

func (r *recordedReconfig) BeginReconfigure(target []replica.Member, _ func(error)) {
	r.target = target
}

func TestWildcardIsNoPeerAddress(t *testing.T) {
	var r recordedReconfig
	lines, _ := member.ParseConfig("server.1=a:1:2\nserver.2=0.0.0.0:1:2")
	(&leaderHost{rep: &r}).Reconfigure(lines, nil)
	if r.target[0].PeerAddr != "a:1" || r.target[1].PeerAddr != "" {
		t.Errorf("%+v", r.target)
	}
}

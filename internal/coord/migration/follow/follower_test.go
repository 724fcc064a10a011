package follow

import (
	"errors"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// ZooKeeper opens no session while its reconfig waits for this ensemble, whose new leader must therefore link without a query.
func TestNoQueryDuringCutover(t *testing.T) {
	for joining, want := range map[bool]int{false: 1, true: 0} {
		queries := 0
		f := New(Options{Servers: func() (member.Lines, error) {
			queries++
			return nil, errNoLeader
		}}, nil)
		lines, err := f.candidates(&position{follows: tree.Following{Source: "server.1=a:2888:3888;2181", Joining: joining}})
		if err != nil || len(lines) != 1 || queries != want {
			t.Errorf("joining %v: %v, %v after %d queries, want %d", joining, lines, err, queries, want)
		}
	}
}

func TestReloadsThatDoNotHelpEnd(t *testing.T) {
	f := New(Options{Servers: func() (member.Lines, error) { return nil, errNoLeader }}, nil)
	for zxid := int64(1); zxid <= maxResyncs+1; zxid++ {
		for range 2 { // a failed attempt to connect is not another mismatch
			err := f.follow(1, position{follows: tree.Following{Wrong: zxid}})
			if errors.Is(err, errDigestMismatch) != (zxid > maxResyncs) {
				t.Fatalf("after %d mismatches: %v", zxid, err)
			}
		}
	}
}

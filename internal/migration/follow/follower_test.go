package follow

import (
	"testing"

	"gopherwood/internal/member"
	"gopherwood/internal/state/tree"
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

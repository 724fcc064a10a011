package console

import (
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/state/tree/treetest"
	"gopherwood/internal/platform/test/poll"
)

func TestSequenceFinding(t *testing.T) {
	snapshot := treetest.WithCounters(t, map[string]int32{"/busy-queue": tree.SequenceHigh})
	for _, hidden := range []bool{false, true} {
		r := newRig(t, 1, func(c *server.Config, _ *Config) {
			if hidden {
				c.Security.Enforce = []string{"x509"}
			}
		})
		s := r.sites[0]
		for _, c := range []tree.Command{{Kind: tree.KindStage, Stage: 1, Data: snapshot}, {Kind: tree.KindRestore, Stage: 1, Offset: uint64(len(snapshot))}} {
			if err := s.Replica.Propose(c.Append(nil), nil); err != nil {
				t.Fatal(err)
			}
		}
		poll.Until(r.t, "the snapshot is restored", func() bool { return s.Server.Account().Zxid > 0 })
		page := s.browser(t).get("/ui/").main()
		if !strings.Contains(page, "is at 75%") || strings.Contains(page, "/busy-queue") == hidden {
			t.Errorf("path hidden: %v\n%s", hidden, page)
		}
	}
}

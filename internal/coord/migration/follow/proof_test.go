package follow

import (
	"errors"
	"testing"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/zk"
)

func TestVerifySnapshot(t *testing.T) {
	pending := tree.Following{Pending: true, Marked: true}
	for name, c := range map[string]struct {
		follows      tree.Following
		ours, theirs int64
		stale        bool
	}{
		"never rolled back":          {},
		"has the marker":             {follows: pending, ours: 9, theirs: 9},
		"has none":                   {follows: pending, ours: 9, stale: true},
		"has an earlier rollback's":  {follows: pending, ours: 9, theirs: 5, stale: true},
		"has another history":        {follows: pending, ours: 9, theirs: 12, stale: true},
		"no marker was written":      {follows: tree.Following{Pending: true}, stale: true},
		"loses it after a while":     {ours: 9, stale: true},
		"somebody has set that node": {ours: 9, theirs: 12},
	} {
		snapshot := tree.New(tree.Options{})
		im := snapshot.Import(20)
		for _, n := range []*tree.Foreign{{Path: "/zookeeper"}, {Path: "/zookeeper/quota", Stat: zk.Stat{Mzxid: c.theirs}}} {
			if n.ACL = zk.OpenACL(); im.Node(n) != nil {
				t.Fatal(n.Path)
			}
		}
		if err := (&position{follows: c.follows, marker: c.ours}).verifySnapshot(snapshot); errors.Is(err, ErrStale) != c.stale {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestSourceOf(t *testing.T) {
	asked, _ := member.ParseConfig("server.1=a:2888:3888;a.example:2181\nserver.2=b:2888:3888")
	earlier, _ := member.ParseConfig("server.2=b:2888:3888;b:2181")
	source := sourceOf("server.1=0.0.0.0:2888:3888:participant\nserver.2=b:2888:3888:participant\nversion=1", asked, earlier)
	published, _ := member.ParseConfig(source)
	contacts := member.ParseContacts(source)
	if published.String() != "server.1=a:2888:3888:participant\nserver.2=b:2888:3888:participant\n" || contacts[1].ClientAddr() != "a.example:2181" || contacts[2].ClientAddr() != "b:2181" {
		t.Error(source)
	}
}

type fixedState struct {
	Ensemble
	tree *tree.Tree
}

func (s fixedState) Read(f func(*tree.Tree)) { f(s.tree) }

func TestAttemptOfAnotherRollbackIsOutdated(t *testing.T) {
	f := &Follower{e: fixedState{tree: tree.New(tree.Options{})}}
	if f.isOutdated(f.position()) || !f.isOutdated(position{marker: 5}) {
		t.Error("an attempt must be outdated exactly if the marker has changed")
	}
}

package server

import (
	"testing"
	"time"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/zk"
)

// stamped applies an entry whose stamp is some time after the beginning, while the log's time is a day ahead.
func (r *recorded) stamped(index uint64, afterMs int64, cmd tree.Command) {
	r.BeginBatch()
	r.Apply(replica.Command{Index: index, TimeMs: r.beginMs + 24*3600_000, ClockMs: r.beginMs + afterMs, Data: cmd.Append(nil)})
	r.EndBatch()
	if err := r.journal.Sync(); err != nil {
		r.t.Fatal(err)
	}
}

func createCommand(path string) tree.Command {
	return tree.Command{Kind: tree.KindWrite, Session: 1, Local: true, Ops: []tree.Op{{Code: zk.OpCreate, Path: path, ACL: zk.OpenACL()}}}
}

var raiseToClock = tree.Command{Kind: tree.KindLevel, Level: tree.BaseLevel}

// dayAhead is a replica whose log time is a day ahead.
type dayAhead struct{ Replicator }

func (dayAhead) TimeAhead() time.Duration { return 24 * time.Hour }

func TestLogTimeIsAheadUntilTheLevel(t *testing.T) {
	r := startRecorded(t, t.TempDir(), time.Now())
	r.rep = dayAhead{r.rep}
	defer r.Attached.Store(r.Attached.Swap(true))
	if r.stamped(1, 0, createCommand("/a")); r.LogTime().Ahead() != 24*time.Hour {
		t.Errorf("ahead by %v, want a day", r.LogTime().Ahead())
	}
	r.stamped(2, 0, raiseToClock)
	if r.Tick(r.beginMs); r.LogTime().Ahead() != 0 {
		t.Errorf("ahead by %v after the correction", r.LogTime().Ahead())
	}
}

// While the log's time stands still, the stamps tell a replay from entries that have replaced lost ones.
func TestReplayWhileTheLogTimeIsAhead(t *testing.T) {
	dir, begin := t.TempDir(), time.Now().Add(-time.Hour)
	for _, run := range []struct {
		path    string
		afterMs int64
		want    string
	}{{"/b", 1000, "1/a 2/b "}, {"/b", 1000, "1/a 2/b "}, {"/c", 60_000, "1/a 2/c "}} {
		r := startRecorded(t, dir, begin)
		r.stamped(1, 0, createCommand("/a"))
		r.stamped(2, 0, raiseToClock)
		r.stamped(3, run.afterMs, createCommand(run.path))
		r.expect(0, run.want)
		r.stop()
	}
}

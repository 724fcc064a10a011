package cutover

import (
	"context"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
)

func undoWith(gone Gone) method {
	return method{
		goal:  "leading",
		world: returned,
		command: func(*world) command {
			return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) {
				return m.with(Options{Gone: gone}).Undo(ctx)
			}
		},
	}
}

// running has servers run as voters, as after a start on exported files.
func running(ids ...uint64) func(*world) {
	return func(w *world) {
		for _, id := range ids {
			w.server(id).up = true
		}
	}
}

func unreachable(ids ...uint64) func(*world) {
	return func(w *world) {
		for _, id := range ids {
			w.server(id).unreachable = true
		}
	}
}

func finished(w *world) { w.finished = true }

func TestUndo(t *testing.T) {
	undoWith("").test(t, []scenario{
		{name: "all are down", sweep: true, actions: "/lead", state: "leading"},
		{
			name: "all are still standbys", sweep: true,
			prepare: func(w *world) {
				for _, z := range w.servers {
					z.up, z.standby = true, true
				}
			},
			actions: "/lead", state: "leading",
		},
	})
	undoWith("2,3").test(t, []scenario{
		{name: "two are declared gone", sweep: true, prepare: unreachable(2, 3), actions: "/lead", state: "leading"},
	})
	undoWith(AllGone).test(t, []scenario{
		{name: "all are declared gone", prepare: unreachable(1, 2, 3), actions: "/lead", state: "leading"},
		{name: "unknown servers are declared gone", prepare: finished, actions: "/lead", state: "leading"},
	})
}

func TestUndoRefuses(t *testing.T) {
	undoWith("").test(t, []scenario{
		{name: "the last one leads", sweep: true, prepare: running(1, 2, 3), state: "returned", fails: true},
		{name: "one is electing", sweep: true, prepare: running(2), state: "returned", errText: "may take over"},
		{name: "one is unreachable", prepare: unreachable(3), state: "returned", errText: "--gone 3"},
		{name: "the servers are unknown", prepare: finished, state: "returned", errText: "--gone all"},
		{
			name: "an unreachable one leads", sweep: true,
			prepare: func(w *world) { running(2, 3)(w); unreachable(3)(w) },
			state:   "returned", fails: true,
		}, {
			name:    "the first one leads",
			prepare: func(w *world) { running(1, 2)(w); w.zkLeader = 1 },
			state:   "returned", errText: "1 (zk1) serves as",
		}, {
			name: "a standalone server runs", sweep: true,
			prepare: func(w *world) { running(1)(w); w.servers = w.servers[:1] },
			state:   "returned", errText: "1 (zk1) serves as",
		}, {
			name: "ZooKeeper is followed already", prepare: func(w *world) { w.state, w.pending = "following", false },
			actions: anyActions, state: "following", fails: true,
		},
	})
	undoWith("1").test(t, []scenario{
		{name: "one that is declared gone follows", prepare: func(w *world) { running(1, 3)(w); unreachable(3)(w) }, state: "returned", errText: "serves as follower"},
		{name: "others are declared gone", prepare: unreachable(1, 3), state: "returned", errText: "--gone 3"},
		{name: "numbers don't cover unknown servers", prepare: finished, state: "returned", errText: "--gone all"},
	})
}

package cutover

import (
	"context"
	"testing"

	"gopherwood/internal/coord/admin/adminserver"
)

func finish(o Options) command {
	return func(ctx context.Context, m *Migration) (*adminserver.Migration, error) { return m.with(o).Finish(ctx) }
}

func TestFinish(t *testing.T) {
	clients := func(w *world) { w.clients = map[uint64]int{1: 2, 3: 40} }
	rival := func(w *world) { w.rivals = []adminserver.Rival{{ID: 2, Mode: "leader"}} }
	m := method{goal: "leading", world: leading39, command: func(*world) command { return finish(Options{}) }}
	m.test(t, []scenario{
		{name: "clients", prepare: clients, state: "leading", refused: true, output: []string{"1 (zk1), which finish would cut off: 2", "3 (zk3), which finish would cut off: 40"}},
		{name: "rival", prepare: rival, state: "leading", refused: true, errText: "--force"},
		{name: "clients of stopped servers", prepare: func(w *world) { clients(w); stopped(1, 3)(w) }, actions: "/finish", state: "leading", output: []string{"warnings: 2"}},
	})
	m.command = func(*world) command { return finish(Options{Force: true}) }
	m.test(t, []scenario{
		{name: "forced", prepare: func(w *world) { clients(w); rival(w) }, actions: "/finish", state: "leading", output: []string{"warnings: 3"}},
		{name: "not during a rollback", prepare: func(w *world) { _ = w.stopServing() }, state: "returned", errIs: ErrOutOfOrder},
	})
}

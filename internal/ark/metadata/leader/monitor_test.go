package leader

import (
	"log/slog"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestServerIsNotLoggedAsDownWhileTheLeaderMayBeAtFault(t *testing.T) {
	var log strings.Builder
	m := &monitor{registry: &registry{term: &term{log: slog.New(slog.NewTextHandler(&log, nil))}},
		warnings: map[any]string{}}
	for _, step := range []struct {
		silentMs, patienceMs int64
		want                 string
	}{
		{2500, 4800, ""},
		{100, 4800, ""},
		{2500, 600, "is down"},
		{3500, 4800, ""},
		{100, 4800, "is back"},
		{5000, 4800, "is down"},
		{100, 4800, "is back"},
		{-1, 4800, "is down"},
	} {
		log.Reset()
		m.server(topology.Server{ID: 2}, wire.ServerState{AgoMs: step.silentMs}, step.patienceMs)
		if got := log.String(); !strings.Contains(got, step.want) || (got == "") != (step.want == "") {
			t.Errorf("%+v: logged %q", step, got)
		}
	}
}

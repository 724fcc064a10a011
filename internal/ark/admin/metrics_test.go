package admin

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestMovementMetrics(t *testing.T) {
	s := &wire.Status{
		Cluster: topology.Cluster{
			Policy:  topology.Policy{Copies: 3, MaintenanceUntilMs: 1},
			Servers: []topology.Server{{Usage: []topology.Usage{{Lost: true}, {}, {Lost: true, Mode: topology.Removed}}}},
		},
		Movement: wire.Movement{Running: make([]wire.RunningMove, 2), Queued: 5, LeftBytes: 700, Blocked: []wire.Blocked{{Cause: wire.CauseSpace, Chains: 4}}},
	}
	r, w := prometheus.NewRegistry(), httptest.NewRecorder()
	r.MustRegister(prometheus.CollectorFunc(func(to chan<- prometheus.Metric) { emitter{to: to}.movement(s) }))
	promhttp.HandlerFor(r, promhttp.HandlerOpts{}).ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{
		"moves_running 2", "moves_queued 5", "moves_left_bytes 700", "disks_lost 1", "maintenance 1", "rebalancing_paused 0", "replication_factor 3",
		`chains_blocked{cause="no_space"} 4`, `chains_blocked{cause="mass_outage"} 0`,
	} {
		if !strings.Contains(w.Body.String(), "\nark_"+want+"\n") {
			t.Errorf("no ark_%s in\n%s", want, w.Body)
		}
	}
}

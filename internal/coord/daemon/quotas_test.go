package daemon

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/admission"
	"gopherwood/zk"
)

func TestQuotaMetrics(t *testing.T) {
	r, ctx := newRig(t, func(*rig, *Config) {}), t.Context()
	c, err := r.connect(owner)
	r.must(nil, err)
	r.must(c.Create(ctx, "/team", nil, client.CreateOptions{}))
	r.must(c.Create(ctx, admission.QuotaRoot+"/team", nil, client.CreateOptions{}))
	limits := []byte("count=9,countHardLimit=12,requestsPerSecond=1000,watches=1,ephemerals=1")
	r.must(c.Create(ctx, admission.QuotaRoot+"/team/zookeeper_limits", limits, client.CreateOptions{}))
	for _, path := range []string{"/team/admitted", "/team/refused"} {
		_, _ = c.Create(ctx, path, nil, client.CreateOptions{Mode: zk.ModeEphemeral})
		_, _, _, _ = c.ExistsW(ctx, path)
	}
	text := r.wantStatus(http.StatusOK, stranger, "GET /metrics", "")
	for _, line := range []string{
		`quota_limit{limit="request-rate",path="/team"} 1000`, `quota_limit{limit="nodes",path="/team"} 12`,
		`quota_used{limit="watches",path="/team"} 1`, `quota_used{limit="ephemerals",path="/team"} 1`,
		`quota_spent_total{limit="request-rate",path="/team"} 4`, `quota_throttled_total{path="/team"} 2`,
	} {
		if !strings.Contains(text, line+"\n") {
			t.Errorf("no %s among %q", line, regexp.MustCompile(`(?m)^quota_.*`).FindAllString(text, -1))
		}
	}

	// Below the top level, the metrics name only the quotas that anybody could list.
	for _, team := range []string{"/teams", "/teams/hidden", "/teams/secret"} {
		r.must(c.Create(ctx, admission.QuotaRoot+team, nil, client.CreateOptions{}))
	}
	for _, team := range []string{"/teams/hidden", "/teams/secret"} {
		r.must(c.Create(ctx, admission.QuotaRoot+team+"/zookeeper_limits", limits, client.CreateOptions{}))
	}
	private := []zk.ACL{{Perms: zk.PermAll, ID: zk.ID{Scheme: "auth"}}}
	r.must(c.SetACL(ctx, admission.QuotaRoot, private, client.AnyVersion))
	text = r.wantStatus(http.StatusOK, stranger, "GET /metrics", "")
	got := regexp.MustCompile(`quota_throttled_total\{.*`).FindAllString(text, -1)
	if len(got) != 3 || strings.Contains(text, "/teams/secret") || strings.Count(fmt.Sprint(got), "/teams/* 0x") != 2 {
		t.Errorf("with hidden quotas, the metrics are %q", got)
	}
}

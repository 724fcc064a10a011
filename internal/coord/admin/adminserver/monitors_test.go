package adminserver

import (
	"encoding/json"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// What monitors parse: each test is one thing that a dashboard or an alert goes by.

// metric is the value of a metric, labels included in its name.
func (r *rig) metric(m *rigMember, name string) float64 {
	r.t.Helper()
	line := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` (\S+)$`).FindStringSubmatch(m.get("/metrics"))
	if line == nil {
		r.t.Fatalf("there is no metric %s", name)
	}
	v, err := strconv.ParseFloat(line[1], 64)
	if err != nil {
		r.t.Fatal(err)
	}
	return v
}

// TestDashboards: all that public dashboards ask for is there, on one server or another of an ensemble.
func TestDashboards(t *testing.T) {
	t.Parallel()
	r := newRigWith(t, 4, 1, nil)
	has := map[string]bool{}
	for _, m := range r.members {
		useLikeClients(t, m.addr)
	}
	for _, m := range r.members {
		for _, name := range regexp.MustCompile(`(?m)^\w+`).FindAllString(m.get("/metrics"), -1) {
			has["metrics "+name] = true
		}
		for _, name := range regexp.MustCompile(`(?m)^\w+`).FindAllString(r.word(m, "mntr"), -1) {
			has["mntr "+name] = true
		}
		var all map[string]any
		if err := json.Unmarshal([]byte(m.get("/commands/monitor")), &all); err != nil {
			t.Fatal(err)
		}
		for name := range all {
			has["monitor "+name] = true
		}
	}
	for _, line := range readLines(t, "testdata/dashboards") {
		names := strings.Fields(line)
		for _, name := range names[1:] {
			if !has[names[0]+" "+name] && !has[names[0]+" "+name+"_sum"] {
				t.Errorf("%s lacks %s", names[0], name)
			}
		}
	}
}

// TestRoleCounters: proposals and commits count on the leader, what was received on the others, and an election on those
// with a vote.
func TestRoleCounters(t *testing.T) {
	r := newRigWith(t, 4, 1, nil)
	leader := r.leader()
	c := r.client(leader)
	for range 20 {
		r.create(c, "/n", "x", zk.ModePersistentSequential)
	}
	zxid := leader.srv.Account().Zxid
	for _, m := range r.members {
		poll.Until(r.t, "all have it", func() bool { return m.srv.Account().Zxid >= zxid })
		mode := m.srv.Mode()
		leads, votes := mode == "leader", mode != "observer"
		for name, counts := range map[string]bool{
			"proposal_count": leads, "commit_count": leads, "quorum_ack_latency_count": leads, "leader_unavailable_time_count": leads, "diff_count": leads,
			"learner_commit_received_count": !leads, "commit_propagation_latency_count": !leads,
			"learner_proposal_received_count": !leads && votes, "proposal_latency_count": !leads && votes, "follower_sync_time_count": !leads && votes,
			"observer_sync_time_count": !votes, "election_time_count": votes,
			"propagation_latency_count": true, "unavailable_time_count": true, "looking_count": true, "dbinittime_count": true,
		} {
			poll.NoError(t, "the batch is counted", func() error {
				got := r.metric(m, name)
				return poll.Expect((got > 0) == counts, "%s on the %s: %v", name, mode, got)
			})
		}
		if got := r.word(m, "mntr"); strings.Contains(got, "zk_learners\t3\n") != leads {
			t.Errorf("the learners of the %s", mode)
		}
		if got := strings.Count(m.get("/commands/observers"), `"sid": 4`); (got == 1) != leads {
			t.Errorf("the %s lists %d observers", mode, got)
		}
	}
	for _, key := range []string{"1", "2", "3", "4"} {
		if key != strconv.Itoa(int(leader.srv.Config().ID)) {
			poll.Until(t, "server "+key+" has acknowledged", func() bool {
				name := `ack_latency_count{key="` + key + `"}` // absent until the first acknowledgement
				return strings.Contains(leader.get("/metrics"), "\n"+name) && r.metric(leader, name) != 0
			})
		}
	}
	alone := newRig(t, 1, nil)
	for _, name := range []string{"election_time_count", "looking_count", "proposal_count", "unavailable_time_count"} {
		if got := alone.metric(alone.members[0], name); got != 0 {
			t.Errorf("%s of a server alone: %v", name, got)
		}
	}
}

// TestConnectionRequests: clients that want a session count, monitors do not.
func TestConnectionRequests(t *testing.T) {
	r := newRig(t, 1, nil)
	m := r.members[0]
	for range 5 {
		r.word(m, "ruok")
	}
	r.client(m)
	r.client(m)
	if got := r.metric(m, "connection_request_count"); got != 2 {
		t.Errorf("%v", got)
	}
}

// TestDecimals: a figure that is a decimal number once is always one, and a mean lies between the extremes.
func TestDecimals(t *testing.T) {
	r := newRig(t, 3, nil)
	m := r.leader()
	for range 2 { // without a request, and after many
		values := map[string]float64{}
		for line := range strings.Lines(r.word(m, "mntr")) {
			name, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
			if strings.HasPrefix(name, "zk_avg_") && !regexp.MustCompile(`^\d+\.\d{1,4}$`).MatchString(value) || name == "zk_connection_drop_probability" && value != "0.0" {
				t.Errorf("%s is %s", name, value)
			}
			values[name], _ = strconv.ParseFloat(value, 64)
		}
		for name, avg := range values {
			if of, ok := strings.CutPrefix(name, "zk_avg_"); ok && (avg < values["zk_min_"+of] || avg > values["zk_max_"+of]) {
				t.Errorf("the mean %s is %v, from %v to %v", of, avg, values["zk_min_"+of], values["zk_max_"+of])
			}
		}
		if got := m.get("/commands/server_stats"); !regexp.MustCompile(`"avg_latency": \d+\.\d+,`).MatchString(got) {
			t.Errorf("%s", got)
		}
		useLikeClients(t, m.addr)
	}
}

// TestNamespaces: bytes by the first element of the path, with the label that ZooKeeper's provider gives it.
func TestNamespaces(t *testing.T) {
	r := newRig(t, 1, nil)
	m := r.members[0]
	c := r.client(m)
	r.create(c, "/app", "12345", zk.ModePersistent)
	r.create(c, "/app/a", "1", zk.ModePersistent)
	for _, path := range []string{"/app", "/app/a", "/"} {
		if _, _, err := c.Get(t.Context(), path); err != nil {
			t.Fatal(err)
		}
	}
	if err := c.Delete(t.Context(), "/app/a", -1); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]float64{
		`write_per_namespace_count{key="app"}`: 3, `write_per_namespace_sum{key="app"}`: 4 + 5 + 6 + 1 + 6,
		`read_per_namespace_count{key="app"}`: 2, `read_per_namespace_sum{key="app"}`: 4 + 5 + 68 + 6 + 1 + 68,
	} {
		poll.NoError(t, "the requests are counted", func() error {
			got := r.metric(m, name)
			return poll.Expect(got == want, "%s is %v, not %v", name, got, want)
		})
	}
	if got := r.word(m, "mntr"); !strings.Contains(got, "zk_cnt_app_write_per_namespace\t3\n") || strings.Contains(got, "zk_cnt__") {
		t.Error("mntr has other namespaces")
	}
}

// TestReadOnlyLine: whoever asks a server without a majority is told what it is good for.
func TestReadOnlyLine(t *testing.T) {
	t.Parallel()
	r := newRig(t, 3, func(c *server.Config, _ *Config) { c.ReadOnly, c.ElectionGrace = true, time.Millisecond })
	r.create(r.client(r.members[0]), "/a", "", zk.ModePersistent)
	left := r.members[0]
	const line = "\nREAD-ONLY mode; serving only read-only clients\n"
	if got := r.word(left, "srvr"); strings.Contains(got, line) {
		t.Errorf("with a majority:\n%s", got)
	}
	for _, m := range r.members[1:] {
		m.Close()
	}
	poll.Until(r.t, "it is read-only", left.srv.IsReadOnly)
	for _, word := range []string{"srvr", "stat"} {
		if got := r.word(left, word); !regexp.MustCompile(`^Zookeeper version: .*` + line + `(.*\n)*Mode: read-only\n`).MatchString(got) {
			t.Errorf("%s:\n%s", word, got)
		}
	}
}

// TestBacklog: conf tells the configured backlog.
func TestBacklog(t *testing.T) {
	for backlog, want := range map[int]string{0: "-1", 128: "128"} {
		m := newRig(t, 1, func(_ *server.Config, c *Config) { c.ListenBacklog = backlog }).members[0]
		if got := string(m.op.Word("conf", nil)); !strings.Contains(got, "\nclientPortListenBacklog="+want+"\n") {
			t.Errorf("%s", got)
		}
		if got := m.get("/commands/conf"); !strings.Contains(got, `"client_port_listen_backlog": `+want) {
			t.Errorf("%s", got)
		}
	}
}

// TestPrometheusWords: with ZooKeeper's Prometheus provider in the configuration mntr has the names of /metrics, and
// decimal numbers alone.
func TestPrometheusWords(t *testing.T) {
	r := newRig(t, 3, func(_ *server.Config, c *Config) { c.Prometheus = true })
	m := r.leader()
	useLikeClients(t, m.addr)
	has := map[string]string{}
	for line := range strings.Lines(r.word(m, "mntr")) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "\t")
		has[memberKey.ReplaceAllString(name, `key="*"`)] = value
	}
	for _, line := range readLines(t, "testdata/zookeeper-3.9.5/leader.metrics") {
		name, _, _ := strings.Cut(line, " ")
		if !regexp.MustCompile(`^(-?\d+\.\d+|NaN)$`).MatchString(has["zk_"+name]) {
			t.Errorf("zk_%s is %q", name, has["zk_"+name])
		}
	}
	if has["zk_server_state"] != "leader" || has["zk_avg_fsynctime"] == "" {
		t.Error("names that are there without the provider are gone")
	}
	var all map[string]any
	if err := json.Unmarshal([]byte(m.get("/commands/monitor")), &all); err != nil || all["znode_count"] == nil {
		t.Error(err)
	}
}

package pods

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	prometheus = "http://127.0.0.1:9090"
	// loadSeconds is how long the servers work before the board is looked at: some scrapes more than a rate needs.
	loadSeconds = 25
)

// A Prometheus with the chart's alert rules scrapes three servers under load. Each query of the board has an answer,
// and no alert is near.
func TestBoard(t *testing.T) {
	c := newCluster(t)
	c.render(nil)
	c.apply()
	c.scrape()
	for _, work := range []string{"mixed", "create", "connect"} {
		load := exec.Command("runc", "exec", c.pods[1].space, "gopherwood", "bench", work, "--connections=4", fmt.Sprintf("--duration=%ds", loadSeconds+20),
			"--server=gopherwood-0:2181,gopherwood-1:2181,gopherwood-2:2181")
		if err := load.Start(); err != nil {
			t.Fatal(err)
		}
		defer func() { _ = load.Wait() }() // it ends with its pod
	}
	time.Sleep(loadSeconds * time.Second)

	variables := strings.NewReplacer("$job", "zk", "$instance", ".*", "$__rate_interval", "10s")
	for _, p := range panels(t) {
		for _, q := range p.Targets {
			var result struct{ Result []struct{ Value []any } }
			ask(t, "/api/v1/query?query="+url.QueryEscape(variables.Replace(q.Expr)), &result)
			var values []any
			for _, r := range result.Result {
				values = append(values, r.Value[1])
			}
			if len(values) == 0 || slices.Contains(values, any("NaN")) {
				t.Errorf("%s: the answer is %v to %s", p.Title, values, q.Expr)
			}
			t.Logf("%-35s %.100v", p.Title, values)
		}
	}
	checkRules(t)
	if near := alerts(t); len(near) != 0 {
		t.Errorf("alerts of servers that are well: %v", near)
	}
	c.pods[1].end("KILL")
	c.leader().end("KILL")
	want := "GopherwoodNoLeader"
	for end := time.Now().Add(readyLimit); !slices.Contains(alerts(t), want); time.Sleep(time.Second) {
		if time.Now().After(end) {
			t.Fatalf("two of three servers are gone, and %s is not near: %v", want, alerts(t))
		}
	}
}

// alerts are the names of those that fire, or will soon.
func alerts(t *testing.T) (names []string) {
	t.Helper()
	var list struct {
		Alerts []struct{ Labels map[string]string }
	}
	ask(t, "/api/v1/alerts", &list)
	for _, a := range list.Alerts {
		names = append(names, a.Labels["alertname"])
	}
	return names
}

// word is the name of a metric or of a function, which has a bracket behind it.
var word = regexp.MustCompile(`([a-z]+(?:_[a-z]+)+)(\()?`)

// checkRules looks whether there are all metrics that the alert rules name. Their own tests would not notice. Those that begin with
// standby are there only after a move from ZooKeeper; the tests of internal/ops/adminserver name them.
func checkRules(t *testing.T) {
	t.Helper()
	var names []string
	ask(t, "/api/v1/label/__name__/values", &names)
	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Query string }
		}
	}
	ask(t, "/api/v1/rules", &rules)
	for _, r := range rules.Groups[0].Rules {
		for _, m := range word.FindAllStringSubmatch(r.Query, -1) {
			if m[2] == "" && !strings.HasPrefix(m[1], "standby_") && !slices.Contains(names, m[1]) {
				t.Errorf("%s: the servers have no %s", r.Name, m[1])
			}
		}
	}
}

// scrape starts a Prometheus for the pods that there are.
func (c *cluster) scrape() {
	c.t.Helper()
	var targets []string
	for _, n := range c.numbers() {
		targets = append(targets, c.pods[n].addr+":8080")
	}
	rules, err := filepath.Abs("../../chart/gopherwood/files/alerts.yaml")
	if err != nil {
		c.t.Fatal(err)
	}
	text, err := json.Marshal(object{ // which is YAML, too
		"global": object{"scrape_interval": "1s", "evaluation_interval": "1s"}, "rule_files": []string{rules},
		"scrape_configs": []object{{"job_name": "zk", "static_configs": []object{{"targets": targets}}}},
	})
	config := filepath.Join(c.dir, "prometheus.yml")
	if err == nil {
		err = os.WriteFile(config, text, 0o644)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	log := filepath.Join(c.dir, "prometheus.log")
	cmd := exec.Command("sh", "-c", `exec "$0" "$@" >`+log+` 2>&1`, os.Getenv("GOPHERWOOD_PROMETHEUS"), "--config.file="+config, "--storage.tsdb.path="+filepath.Join(c.dir, "tsdb"), "--web.listen-address=127.0.0.1:9090")
	if err := cmd.Start(); err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
}

// ask reads an answer of Prometheus.
func ask(t *testing.T, path string, data any) {
	t.Helper()
	reply, err := http.Get(prometheus + path)
	if err != nil {
		t.Fatal(err)
	}
	defer reply.Body.Close()
	all := struct {
		Data  any
		Error string
	}{Data: data}
	if err := json.NewDecoder(reply.Body).Decode(&all); err != nil || all.Error != "" {
		t.Errorf("%s: %v %s", path, err, all.Error)
	}
}

type boardPanel struct {
	Title   string
	Targets []struct{ Expr string }
}

// panels are the board's.
func panels(t *testing.T) []boardPanel {
	t.Helper()
	text, err := os.ReadFile("../../chart/gopherwood/files/gopherwood.json")
	var board struct{ Panels []boardPanel }
	if err == nil {
		err = json.Unmarshal(text, &board)
	}
	if err != nil || len(board.Panels) == 0 {
		t.Fatalf("no panels: %v", err)
	}
	return board.Panels
}

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const prometheus = "127.0.0.1:9090" // inside the lab

// A real Prometheus, with the rules and the dashboard that the chart installs, scrapes three servers under load. Each
// query has a result and no alert is pending, until the quorum is lost.
func TestMonitoring(t *testing.T) {
	n := newNamespace(t, "monitoring")
	c := n.install(n.command("Install", "helm install"))
	n.defineOperatorKinds()
	c.restartAll("monitoring enabled", n.command("Monitoring", "helm upgrade")+" --set extraFlags={--dns-port=5353}") // for the metrics of names
	n.run("kubectl get servicemonitor gopherwood")
	n.run("kubectl get prometheusrule gopherwood -o jsonpath={.spec} >alerts.yaml")
	var dashboard struct{ Panels []panel }
	text := n.run(`kubectl get configmap gopherwood-dashboard -o 'jsonpath={.data.gopherwood\.json}'`)
	if err := json.Unmarshal([]byte(text), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("the dashboard has no panels: %v", err)
	}

	// Only a quota has the metrics of quotas.
	n.run("kubectl exec gopherwood-1 -- gopherwood create /team")
	n.run("kubectl exec gopherwood-1 -- gopherwood quota set /team --hard-nodes 100 --request-rate 100")

	var targets []string
	for _, p := range n.pods() {
		targets = append(targets, p.Status.PodIP+":8080")
	}
	n.startPrometheus(targets)
	n.await("data in all panels", func() error {
		for _, workload := range []string{"mixed", "create", "connect"} {
			n.run("kubectl exec gopherwood-1 -- gopherwood bench " + workload + " --connections=4 --duration=1s --server=gopherwood:2181")
		}
		return checkPanels(dashboard.Panels)
	})
	n.checkRuleMetrics()
	if names := n.alerts(); len(names) > 0 {
		t.Errorf("healthy servers have the alerts %v", names)
	}

	n.run("kubectl scale statefulset gopherwood --replicas=1")
	n.await("the alert", func() error {
		if names := n.alerts(); !slices.Contains(names, "GopherwoodNoLeader") {
			return fmt.Errorf("two of three servers are gone, and the alerts are %v", names)
		}
		return nil
	})
}

// defineOperatorKinds lets the cluster store the Prometheus operator's objects, without validating them.
func (n *namespace) defineOperatorKinds() {
	n.Helper()
	for _, kind := range []string{"ServiceMonitor", "PrometheusRule"} {
		n.save("kind.yaml", fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[2]ss.monitoring.coreos.com}
spec:
  group: monitoring.coreos.com
  scope: Namespaced
  names: {kind: %[1]s, plural: %[2]ss}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`, kind, strings.ToLower(kind)))
		n.run("kubectl apply -f kind.yaml")
		n.repeat("kubectl wait --for=condition=Established -f kind.yaml")
	}
}

// startPrometheus scrapes the pods by address, because Debian builds Prometheus without Kubernetes discovery.
func (n *namespace) startPrometheus(targets []string) {
	n.Helper()
	n.save("prometheus.yml", `global: {scrape_interval: 1s, evaluation_interval: 1s}
rule_files: [alerts.yaml]
scrape_configs: [{job_name: gopherwood, static_configs: [{targets: ["`+strings.Join(targets, `", "`)+`"]}]}]
`)
	n.run(fmt.Sprintf("setsid '%s' --config.file=prometheus.yml --storage.tsdb.path=metrics --web.listen-address=%s "+
		"</dev/null >prometheus.log 2>&1 & echo $! >prometheus.pid", os.Getenv("GOPHERWOOD_PROMETHEUS"), prometheus))
	n.Cleanup(func() {
		if n.Failed() {
			n.Log(n.run("tail prometheus.log"))
		}
		n.run("kill -KILL $(<prometheus.pid)")
	})
}

// askPrometheus calls its HTTP API.
func askPrometheus(path string, data any) error {
	reply := struct {
		Data  any
		Error string
	}{Data: data}
	if err := getJSON("http://"+prometheus+"/api/v1/"+path, &reply); err != nil {
		return err
	}
	if reply.Error != "" {
		return fmt.Errorf("%s: %s", path, reply.Error)
	}
	return nil
}

type panel struct {
	Title   string
	Targets []struct{ Expr string }
}

// checkPanels returns an error for the first query that has no number to show. An idle operation's quantile is NaN.
func checkPanels(panels []panel) error {
	variables := strings.NewReplacer("$job", "gopherwood", "$instance", ".*", "$__rate_interval", "1m")
	for _, p := range panels {
		for _, q := range p.Targets {
			var data struct{ Result []struct{ Value [2]any } }
			if err := askPrometheus("query?query="+url.QueryEscape(variables.Replace(q.Expr)), &data); err != nil {
				return err
			}
			if !slices.ContainsFunc(data.Result, func(r struct{ Value [2]any }) bool { return r.Value[1] != "NaN" }) {
				return fmt.Errorf("panel %q: %s returns %v", p.Title, q.Expr, data.Result)
			}
		}
	}
	return nil
}

// identifier matches the name of a metric, or that of a function with its parenthesis.
var identifier = regexp.MustCompile(`([a-z]+(?:_[a-z]+)+)(\()?`)

// checkRuleMetrics checks that the servers export the metrics that the alert rules name. The standby metrics exist only
// after a migration; the tests of internal/coord/admin/adminserver cover them.
func (n *namespace) checkRuleMetrics() {
	n.Helper()
	var names []string
	if err := askPrometheus("label/__name__/values", &names); err != nil {
		n.Fatal(err)
	}
	var rules struct {
		Groups []struct {
			Rules []struct{ Name, Query string }
		}
	}
	if err := askPrometheus("rules", &rules); err != nil || len(rules.Groups) == 0 {
		n.Fatalf("Prometheus has no rules: %v", err)
	}
	for _, group := range rules.Groups {
		for _, r := range group.Rules {
			for _, m := range identifier.FindAllStringSubmatch(r.Query, -1) {
				if m[2] == "" && !strings.HasPrefix(m[1], "standby_") && !strings.HasPrefix(m[1], "tls_") && !slices.Contains(names, m[1]) {
					n.Errorf("%s: the servers do not export %s", r.Name, m[1])
				}
			}
		}
	}
}

// alerts returns the names of the pending and firing alerts, each followed by its kind if it has one.
func (n *namespace) alerts() (names []string) {
	n.Helper()
	var data struct {
		Alerts []struct{ Labels map[string]string }
	}
	if err := askPrometheus("alerts", &data); err != nil {
		n.Fatal(err)
	}
	for _, a := range data.Alerts {
		names = append(names, strings.TrimSpace(a.Labels["alertname"]+" "+a.Labels["kind"]))
	}
	return names
}

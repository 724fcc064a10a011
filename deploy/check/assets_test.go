package check

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"gopherwood/deploy/check/chart"
)

func TestGeneratedFilesAreCurrent(t *testing.T) {
	for name, write := range chart.Generated("../chart") {
		made := filepath.Join(t.TempDir(), "made")
		if err := write(made); err != nil {
			t.Fatal(err)
		}
		want, err := os.ReadFile(made)
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := os.ReadFile("../chart/" + name); string(got) != string(want) {
			t.Errorf("deploy/chart/%s is out of date; run: make deploy", name)
		}
	}
}

// alerts are the rules' groups, as Prometheus and its operator read them.
type alerts struct {
	Groups []struct {
		Rules []struct {
			Alert               string
			Labels, Annotations map[string]string
		}
	}
}

// Each alert says what is wrong, what to do, and how urgent it is, and has a test.
func TestAlerts(t *testing.T) {
	o, _, err := render(t, "metrics: {prometheusRule: {enabled: true}, dashboard: {enabled: true}}")
	if err != nil {
		t.Fatal(err)
	}
	text, err := yaml.Marshal(o.Others["PrometheusRule"]["spec"])
	var rules alerts
	if err == nil {
		err = yaml.Unmarshal(text, &rules)
	}
	if err == nil && len(o.ConfigMaps) != 1 {
		t.Error("want the dashboard in a config map")
	}
	tests, readErr := os.ReadFile("testdata/alerts.yaml")
	if err != nil || readErr != nil || len(rules.Groups) == 0 {
		t.Fatal(err, readErr)
	}
	for _, r := range rules.Groups[0].Rules {
		if r.Annotations["summary"] == "" || r.Annotations["description"] == "" || r.Labels["severity"] == "" {
			t.Errorf("%s has no summary, description or severity", r.Alert)
		}
		if !strings.Contains(string(tests), "name: "+r.Alert+"\n") && !strings.Contains(string(tests), "name: "+r.Alert+" #") {
			t.Errorf("testdata/alerts.yaml has no test for %s", r.Alert)
		}
	}
}

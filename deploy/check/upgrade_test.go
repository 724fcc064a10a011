package check

import (
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/chart/common"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"gopherwood/deploy/check/chart"
)

// The jobs ask about the servers that stay, and parse what the servers will get. The network policy admits them, and nothing
// takes them for servers.
func TestHooks(t *testing.T) {
	o, _, err := render(t, "replicaCount: 2\nextraFlags: [--pprof]\nnetworkPolicy: {clients: [{podSelector: {matchLabels: {app: kafka}}}]}")
	if err != nil {
		t.Fatal(err)
	}
	for _, event := range []string{"pre-upgrade", "pre-rollback"} {
		containers := o.Hooks[event].Spec.Template.Spec.Containers
		if !slices.Contains(containers[0].Args, "--keep=0,1") || !slices.Contains(containers[1].Command, "--dry-run") || strings.Join(containers[1].Args, " ") != args(o) {
			t.Errorf("%s does not check servers 0 and 1 and their flags: %+v", event, containers)
		}
	}
	for _, event := range []string{"pre-upgrade", "pre-rollback", "test"} {
		selects := func(selector map[string]string) bool {
			return labels.SelectorFromSet(selector).Matches(labels.Set(o.Hooks[event].Spec.Template.Labels))
		}
		if selects(o.StatefulSet.Spec.Selector.MatchLabels) {
			t.Errorf("%s: the job's pod counts as a server", event)
		}
		if rule := o.Policy.Spec.Ingress[len(o.Policy.Spec.Ingress)-1]; len(rule.Ports) != 2 || !selects(rule.From[0].PodSelector.MatchLabels) {
			t.Errorf("%s: the network policy does not admit the job: %+v", event, rule)
		}
	}
	if o, _, err := render(t, "upgradeCheck: {enabled: false}"); err != nil || len(o.Hooks) != 1 {
		t.Errorf("upgradeCheck.enabled=false leaves a check: %v", err)
	}
}

func TestUpgradeCheckOfRunningServers(t *testing.T) {
	for _, tt := range []struct {
		installed  string
		ready      int32
		mustAnswer bool
	}{{"", 3, true}, {"", 0, false}, {"upgradeCheck: {enabled: false}", 3, false}} {
		installed, _, err := render(t, tt.installed)
		if err != nil {
			t.Fatal(err)
		}
		installed.StatefulSet.Status.ReadyReplicas = tt.ready
		live, err := runtime.DefaultUnstructuredConverter.ToUnstructured(installed.StatefulSet)
		if err != nil {
			t.Fatal(err)
		}
		text, _, err := chart.RenderOver(chartFolder, common.ReleaseOptions{Name: "gopherwood", Namespace: "prod", IsUpgrade: true}, nil, live)
		if err != nil {
			t.Fatal(err)
		}
		o, err := chart.Decode(text)
		if err != nil {
			t.Fatal(err)
		}
		allows := func(event string) bool {
			return slices.Contains(o.Hooks[event].Spec.Template.Spec.Containers[0].Args, "--allow-absent")
		}
		if allows("pre-upgrade") == tt.mustAnswer || !allows("pre-rollback") {
			t.Errorf("%+v: --allow-absent is wrong", tt)
		}
	}
}

// A new name would give the servers new volumes. Another release in the namespace is no obstacle.
func TestRename(t *testing.T) {
	installed, _, err := render(t, "")
	if err != nil {
		t.Fatal(err)
	}
	live, err := runtime.DefaultUnstructuredConverter.ToUnstructured(installed.StatefulSet)
	if err != nil {
		t.Fatal(err)
	}
	for release, refused := range map[string]bool{"gopherwood": true, "other": false} {
		options := common.ReleaseOptions{Name: release, Namespace: "prod", IsUpgrade: true}
		_, _, err := chart.RenderOver(chartFolder, options, map[string]any{"fullnameOverride": "zookeeper"}, live)
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "renaming gopherwood to zookeeper") {
			t.Errorf("release %s: %v", release, err)
		}
	}
}

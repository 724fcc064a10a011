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

// The pre-upgrade job asks about the servers that stay. The network policy admits it, and nothing takes it for a server.
func TestUpgradeCheck(t *testing.T) {
	o, _, err := render(t, "replicaCount: 2\nnetworkPolicy: {monitors: [{podSelector: {matchLabels: {app: prometheus}}}]}")
	if err != nil {
		t.Fatal(err)
	}
	pod := o.Check.Spec.Template
	if o.Check.Annotations["helm.sh/hook"] != "pre-upgrade" || !slices.Contains(pod.Spec.Containers[0].Args, "--keep=0,1") {
		t.Errorf("not a pre-upgrade hook for servers 0 and 1: %+v", o.Check)
	}
	selects := func(selector map[string]string) bool {
		return labels.SelectorFromSet(selector).Matches(labels.Set(pod.Labels))
	}
	if selects(o.StatefulSet.Spec.Selector.MatchLabels) {
		t.Error("the job's pod counts as a server")
	}
	admitted := false
	for _, rule := range o.Policy.Spec.Ingress {
		for _, from := range rule.From {
			admitted = admitted || len(rule.Ports) == 1 && rule.Ports[0].Port.StrVal == "admin" && selects(from.PodSelector.MatchLabels)
		}
	}
	if !admitted {
		t.Error("the network policy keeps the job from the admin port")
	}
	if o, _, err := render(t, "upgradeCheck: {enabled: false}"); err != nil || o.Check != nil {
		t.Errorf("upgradeCheck.enabled=false leaves the job: %v", err)
	}
}

// If servers are ready and admit the job, it must not mistake their silence for a first installation.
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
		if err != nil || strings.Contains(text, "--allow-absent") == tt.mustAnswer {
			t.Errorf("%+v: --allow-absent is wrong, or: %v", tt, err)
		}
	}
}

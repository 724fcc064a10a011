package kubernetes

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestArkUpgrade(t *testing.T) {
	a := installArk(t, "")
	a.run(a.command("TLS", "--roles on"))

	before := a.pods()
	a.run(a.upgrade("--set image.tag=next"))
	began := time.Now()
	a.awaitServers(3)
	t.Logf("rolling upgrade: %.0f s per pod", time.Since(began).Seconds()/3)
	a.expectReplaced(before, 3)
	a.check("rolling upgrade")

	before = a.pods()
	for flags, want := range map[string]string{
		"--set replicas=5":                     "replicas",
		"--set resources.limits.memory=128Mi":  "at least 512Mi",
		"--set persistence.disks.count=1":      "cannot be changed",
		"--set extraFlags={--scrub-rate=fast}": "--scrub-rate",
		"--set tls.serverSecret=ark-writer":    "not valid for",
	} {
		a.refuse(a.upgrade(flags), want)
	}
	a.expectReplaced(before, 0)
	a.check("refused values")

	// No check can know this one. The rollout stops at the first pod, and an upgrade repairs that.
	a.run(a.upgrade("--set resources.requests.cpu=1000"))
	a.run("until kubectl wait pod/ark-3 --for=condition=PodScheduled=false; do sleep 1; done")
	a.check("a value that keeps a pod from starting")
	a.run(a.upgrade("--set resources.requests.cpu=250m"))
	a.awaitServers(3)
	a.expectReplaced(before, 1)
	a.check("its correction")
}

func TestArkFailures(t *testing.T) {
	a := installArk(t, "")
	a.run("kubectl delete pod ark-1")
	a.awaitServers(3)
	a.check("deleted pod")

	for _, claims := range []string{"disk0-ark-2", "{data,disk0,disk1}-ark-2"} {
		a.run(strings.Replace(a.command("Storage", "delete pvc"), "disk0-ark-2", claims, 1))
		a.run(a.command("Storage", "delete pod"))
		a.awaitServers(3)
		a.check("lost " + claims)
	}

	before := a.pods()
	for _, part := range []string{"patch pvc", "--cascade=orphan", "helm upgrade"} {
		a.run(a.command("Storage", part))
	}
	a.awaitServers(3)
	a.expectReplaced(before, 0)
	a.check("volumes expanded")

	a.run("kubectl delete pod -l app.kubernetes.io/name=ark --wait=false") // it could wait for a pod's successor
	a.repeat(`test -z "$(kubectl get pods -o jsonpath={..deletionTimestamp})"`)
	a.awaitServers(3)
	a.expectReplaced(before, 3)
	a.check("new addresses for all servers")
}

func TestArkScaling(t *testing.T) {
	a := installArk(t, "")
	before := a.pods()
	for _, part := range []string{"replicaCount=5", "rollout status", "rebalance --wait"} {
		a.run(a.command("Scaling", part))
	}
	a.awaitServers(5)
	a.check("three to five servers")

	a.refuse(a.command("Scaling", "replicaCount=3"), "gopherwood ark remove 4 5")
	a.awaitServers(5)
	for _, part := range []string{"ark remove", "replicaCount=3", "delete pvc"} {
		a.run(a.command("Scaling", part))
	}
	a.awaitServers(3)
	a.expectReplaced(before, 0)
	a.run("kubectl exec ark-1 -- gopherwood ark fsck")
	a.check("five to three servers")
}

// While a server is down, an upgrade is refused. A rollout that is forced waits, and the page's repair ends it.
func TestArkRolloutWaits(t *testing.T) {
	a := installArk(t, "--set replicaCount=4,initialCopies=4")
	a.run("kubectl set image pod/ark-1 ark=" + repository + ":missing")
	a.repeat("! kubectl exec ark-2 -- gopherwood ark status --check")
	before := a.pods()
	a.refuse(a.upgrade("--set image.tag=next"), "server 1", "--no-hooks")
	a.run(a.upgrade("--set image.tag=next --no-hooks"))
	a.repeat("kubectl get pod ark-4 -o jsonpath={..image} | grep :next && " +
		"kubectl exec ark-4 -- curl -s '127.0.0.1:7402/readyz?redundancy' | grep 'waiting for full redundancy'")
	a.refuse("kubectl wait --for=condition=Ready pod/ark-4 --timeout=10s", "timed out")
	a.expectReplaced(before, 1)

	a.run(a.command("Upgrading", "updateStrategy=OnDelete"))
	a.run(a.command("Upgrading", "delete pod ark-1"))
	a.repeat("kubectl exec ark-2 -- gopherwood ark status --check")
	a.expectReplaced(before, 2)
	a.check("repair without a rollout")
}

// Running pods work again after the mount has stopped or was killed, and not even root writes below it.
func TestArkMountRestarts(t *testing.T) {
	a := installArk(t, "")
	a.run("sed -e '/runAsNonRoot/c\\  securityContext: {runAsUser: 0}' -e /capabilities/d trainer.yaml | " +
		"kubectl apply -f -")
	a.run("kubectl wait --for=condition=Ready pod/trainer --timeout=2m")
	a.startJob("ark")
	const countMounts = "grep -c gopherwood-volumes /proc/self/mountinfo"
	mounts := a.run(countMounts)
	for range 2 {
		a.run(a.command("Upgrading", "name=ark-mount"))
		a.checkDespiteErrors("restart of the DaemonSet")
	}
	a.run("pkill -KILL -f '^gopherwood ark mount'") // the lab has its own process IDs
	a.checkDespiteErrors("crash of the mount")
	a.run(countMounts, mounts)
	a.refuse("kubectl exec trainer -- rm /ark/run/ark.sock", "Read-only file system")
	a.run("kubectl wait --for=condition=Ready pod -l app.kubernetes.io/name=ark-mount --timeout=1m")
	a.run("helm test ark")
	a.check("after the restarts")

	a.run("kubectl -n training delete pod trainer --now; kubectl delete namespace training")
	a.run("kubectl create namespace training")
	a.run(a.upgrade(""))
	a.run("kubectl -n training wait pvc/ark --for=jsonpath={.status.phase}=Bound --timeout=1m")
	a.run(a.upgrade(""))
}

// The servers get their racks from a node label, and have the least memory that the chart allows. Prometheus has data
// for each panel. Its only alert is that the servers share a rack, because the cluster has one node.
func TestArkUnderLoad(t *testing.T) {
	newTerminal(t, page, "ark").run("kubectl label --overwrite node node topology.kubernetes.io/zone=zone-a")
	a := installArk(t, "--set failureDomain=topology.kubernetes.io/zone,resources.limits.memory=512Mi "+
		"--set tls.enabled=false,tls.serverSecret=,tls.clientSecret=")
	a.run("kubectl exec ark-1 -- gopherwood ark status", "zone-a")
	a.defineOperatorKinds()
	a.run(a.command("Monitoring", "helm upgrade"))
	a.run("kubectl get prometheusrule ark -o jsonpath={.spec} >alerts.yaml")
	var dashboard struct{ Panels []panel }
	text := a.run(`kubectl get configmap ark-dashboard -o 'jsonpath={.data.ark\.json}'`)
	if err := json.Unmarshal([]byte(text), &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("the dashboard has no panels: %v", err)
	}
	a.awaitServers(3)
	targets := []string{a.run("kubectl get pod -l app.kubernetes.io/name=ark-mount -o jsonpath={..podIP}") + ":9409"}
	for _, p := range a.pods() {
		targets = append(targets, p.Status.PodIP+":7402")
	}
	a.startPrometheus(targets)

	a.run(`kubectl exec daemonset/ark-mount -- bash -ec 'seq 24 | while read -r n; do ` +
		`(head -c 40M /dev/zero | gopherwood ark put - /large-$n && gopherwood ark cat /large-$n | wc -c) & ` +
		`done | cat' | grep -cx 41943040 | grep -x 24`)
	a.awaitServers(3)
	a.check("24 writers and readers")
	a.await("data in all panels", func() error { return checkPanels(dashboard.Panels) })
	a.await("only the alert about the rack", func() error {
		if names := a.alerts(); !slices.Equal(names, []string{"ArkImpaired one_rack"}) {
			return fmt.Errorf("healthy servers have the alerts %v", names)
		}
		return nil
	})
	t.Log(a.run("for n in 1 2 3; do kubectl exec ark-$n -- grep VmHWM /proc/1/status; done"))
}

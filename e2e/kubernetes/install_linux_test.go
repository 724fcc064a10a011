package kubernetes

import (
	"strings"
	"testing"
)

// One release goes through the everyday operations.
func TestOperations(t *testing.T) {
	n := newNamespace(t, "operations")
	c := n.install(n.command("Install", "helm install"))
	n.verifyInstallation()
	c.checkSession("install")

	n.run(n.command("Install", "helm test"), "gopherwood-test", "Succeeded")
	if out := n.run("kubectl exec gopherwood-0 -- gopherwood ls /", "greeting"); strings.Contains(out, "gopherwood-test") {
		t.Errorf("helm test left its znode:\n%s", out)
	}
	c.checkSession("helm test")

	n.replaceVolume()
	c.checkSession("volume replaced")

	n.expandVolumes()
	c.checkSession("volumes expanded")

	c.restartAll("rolling restart", "kubectl rollout restart statefulset/gopherwood")

	n.drain()
	c.checkSession("drain")

	n.replaceFollowers()
	c.Check("two pods replaced together")
}

// verifyInstallation runs the page's commands for a new ensemble.
func (n *namespace) verifyInstallation() {
	n.Helper()
	for _, command := range n.commands("Install", "kubectl exec") {
		if strings.Contains(command, " cluster ") {
			n.repeat(command) // the pods' names may not resolve yet
		} else {
			n.run(command)
		}
	}
}

// replaceFollowers deletes both followers together. A leader might keep the quorum while it transfers leadership.
func (n *namespace) replaceFollowers() {
	n.Helper()
	before := n.pods()
	leader, _, err := findLeader(before)
	if err != nil {
		n.Fatal(err)
	}
	n.run("kubectl delete pod -l app.kubernetes.io/name=gopherwood --field-selector metadata.name!=" + leader)
	n.awaitRollout(3)
	n.expectReplaced(before, 2)
}

// drain evicts one server. Its replacement cannot start on the only node, so the disruption budget protects the others.
func (n *namespace) drain() {
	n.Helper()
	n.run("kubectl wait pdb/gopherwood --for=jsonpath={.status.disruptionsAllowed}=1")
	n.Cleanup(func() { n.run("kubectl uncordon node") })
	before := n.pods()
	n.refuse("kubectl drain node --timeout=15s", "would violate the pod's disruption budget")
	n.run("kubectl uncordon node")
	n.awaitRollout(3)
	n.expectReplaced(before, 1)
}

func (n *namespace) replaceVolume() {
	n.Helper()
	const volume = "kubectl get pvc data-gopherwood-1 -o jsonpath={.spec.volumeName}"
	old := n.run(volume)
	n.run(n.command("Storage", "delete pvc"))
	n.run(n.command("Storage", "delete pod"))
	n.awaitRollout(3)
	if n.run(volume) == old {
		n.Errorf("pod 1 still has the volume %s", old)
	}
	n.run("kubectl exec gopherwood-1 -- gopherwood get /greeting", "hello")
}

// expandVolumes checks that the new StatefulSet adopts the running pods.
func (n *namespace) expandVolumes() {
	n.Helper()
	before := n.pods()
	for _, part := range []string{"patch pvc", "--cascade=orphan", "helm upgrade"} {
		n.run(n.command("Storage", part))
	}
	n.awaitRollout(3)
	n.run("kubectl get statefulset gopherwood -o jsonpath={..volumeClaimTemplates..storage}", "20Gi")
	n.expectReplaced(before, 0)
}

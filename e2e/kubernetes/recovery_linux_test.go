package kubernetes

import (
	"strings"
	"testing"
)

// The plain manifests are installed, and recover from the loss of two volumes and then of all three.
func TestManifestsAndRecovery(t *testing.T) {
	n := newNamespace(t, "recovery")
	c := n.install(n.command("Install", "kubectl apply"))
	n.verifyInstallation()
	c.checkSession("install of the plain manifests")
	c.Stop() // recovery may lose acknowledged writes

	n.run(n.command("Values", "helm template"))
	n.run("kubectl apply --dry-run=server -f gopherwood.yaml", "statefulset.apps/gopherwood configured")

	n.run(n.command("Storage", "cluster backup"))
	n.run("kubectl exec gopherwood-0 -- gopherwood create /after-backup later")
	n.save("rescue.yaml", n.block("Disaster recovery"))

	n.loseVolumes("1,2")
	n.followRecovery("cluster restore")
	for _, id := range []string{"0", "1", "2"} {
		n.run("kubectl exec gopherwood-"+id+" -- gopherwood get /after-backup", "later")
	}

	n.loseVolumes("0,1,2")
	n.followRecovery("cluster recover")
	for _, id := range []string{"0", "1", "2"} {
		if out := n.run("kubectl exec gopherwood-"+id+" -- gopherwood ls /", "greeting"); strings.Contains(out, "after-backup") {
			t.Errorf("server %s has a znode that is not in the backup:\n%s", id, out)
		}
	}
}

// loseVolumes deletes the volumes of servers such as "1,2" together. Their pods come back with empty ones.
func (n *namespace) loseVolumes(ids string) {
	n.Helper()
	n.run("kubectl delete pvc data-gopherwood-{" + ids + "} --wait=false")
	n.run("kubectl delete pod gopherwood-{" + ids + "}")
	n.repeat("kubectl wait --for=jsonpath={.status.phase}=Running pod/gopherwood-{" + ids + "}")
}

// followRecovery runs the section's commands, except those of the other procedure.
func (n *namespace) followRecovery(other string) {
	n.Helper()
	for _, command := range n.commands("Disaster recovery", "") {
		switch {
		case strings.Contains(command, other):
		case strings.Contains(command, "cluster doctor"):
			n.repeat(command)
		default:
			n.run(command)
		}
	}
	n.awaitRollout(3)
}

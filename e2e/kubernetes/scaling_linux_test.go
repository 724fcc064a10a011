package kubernetes

import (
	"strings"
	"testing"
)

// Three servers become five and three again. The rollback of each step is refused, or keeps the quorum.
func TestScaling(t *testing.T) {
	n := newNamespace(t, "scaling")
	c := n.install(n.command("Install", "helm install"))

	n.run(n.command("Scaling", "replicaCount=5"))
	n.awaitRollout(5)
	c.checkSession("3 to 5")

	// At once, while DNS still has the pods' old addresses.
	before := n.pods()
	n.refuse("helm rollback gopherwood", "voters would leave", "cluster remove 4 --admin localhost:8080")
	n.run("helm rollback gopherwood 2") // the deployed revision; Helm has left the refused one pending
	n.expectReplaced(before, 0)
	n.repeat(n.command("Scaling", "cluster members"))
	c.checkSession("rollback of 3 to 5 refused")

	n.removeVoters()
	n.run(n.command("Scaling", "replicaCount=3"))
	n.awaitRollout(3)
	c.checkSession("5 to 3")

	n.run("helm rollback gopherwood")
	n.awaitRollout(5)
	c.checkSession("rollback of 5 to 3")

	n.removeVoters()
	n.run("helm rollback gopherwood 1")
	n.awaitRollout(3)
	c.checkSession("rollback of 3 to 5 after removing the voters")
}

// removeVoters runs the page's commands in the leader's pod, and again if leadership moves.
func (n *namespace) removeVoters() {
	n.Helper()
	for _, command := range n.commands("Scaling", "cluster remove") {
		n.await(command, func() error {
			leader, _, err := findLeader(n.pods())
			if err == nil {
				_, err = n.try(strings.Replace(command, "gopherwood-2", leader, 1))
			}
			return err
		})
	}
}

// One pod on the volumes of three has no quorum. The upgrade that restores it is allowed.
func TestReinstallTooSmall(t *testing.T) {
	n := newNamespace(t, "reinstall")
	install := n.command("Install", "helm install")
	c := n.install(install)

	n.run("helm uninstall gopherwood")
	n.run("kubectl wait --for=delete pod -l app.kubernetes.io/name=gopherwood --timeout=3m")
	n.run(install + " --set replicaCount=1")
	c.resolve()
	n.repeat("kubectl exec gopherwood-0 -- gopherwood cluster members --admin localhost:8080")
	n.refuse(n.command("Install", "helm test"), "gopherwood-test", "Failed")

	n.run(n.command("Scaling", "replicaCount=3"))
	n.awaitRollout(3)
	c.Check("uninstall, reinstall with one pod, and upgrade to three")
}

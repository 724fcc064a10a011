package kubernetes

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
)

// The latest release, with its own chart and program, is upgraded and rolled back.
func TestUpgradeFromRelease(t *testing.T) {
	n := newNamespace(t, "upgrade")
	releasedImage := repository + ":" + ensemble.Released.Version()
	releasedCommit, err := ensemble.Released.Commit()
	if err != nil {
		t.Fatal(err)
	}
	program, err := ensemble.Binary(ensemble.Released)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := kube.Do(nil, "program", program, releasedImage); err != nil {
		t.Fatal(err)
	}
	n.run(fmt.Sprintf("mkdir released && git -c safe.directory='%s' -C '%[1]s' archive %s deploy/chart | tar -x -C released", root, releasedCommit))
	c := n.install("cd released && " + n.command("Install", "helm install"))
	n.expectImage(releasedImage)
	c.checkSession("install of the release")

	c.restartAll("upgrade from the release", n.upgrade(""))
	n.expectImage(repository + ":" + version)

	c.restartAll("rollback to the release", "helm rollback gopherwood")
	n.expectImage(releasedImage)
}

func (n *namespace) expectImage(want string) {
	n.Helper()
	for _, p := range n.pods() {
		if got := p.Spec.Containers[0].Image; got != want {
			n.Errorf("%s runs %s, want %s", p.Metadata.Name, got, want)
		}
	}
}

const badValue = "--set config.tickTime=2s"

// A value that the server rejects is refused. If it is forced, it costs one pod, and both repairs are allowed.
func TestBadValue(t *testing.T) {
	n := newNamespace(t, "bad-value")
	c := n.install(n.command("Install", "helm install"))

	before := n.pods()
	n.refuse(n.upgrade(badValue), "tickTime")
	n.run("kubectl logs job/gopherwood-check --all-containers", "tickTime")
	n.refuse(n.upgrade("--set fullnameOverride=zookeeper"), "would replace the servers with empty ones")
	n.expectReplaced(before, 0)
	c.checkSession("bad value refused")

	n.forceBadValue()
	c.checkSession("bad value forced")
	n.run(n.upgrade("--set config.tickTime=2000"))
	n.awaitRollout(3)
	c.checkSession("repair by helm upgrade")

	n.forceBadValue()
	c.checkSession("bad value forced again")
	n.run("kubectl delete pod gopherwood-0")
	n.repeat("kubectl get pod gopherwood-0")
	if config := n.pods()[0].Metadata.Annotations["gopherwood/zoo.cfg"]; !strings.Contains(config, "tickTime=2000") {
		t.Fatalf("pod 0 came back with this configuration:\n%s", config)
	}
	n.run("kubectl wait --for=condition=Ready pod/gopherwood-0 --timeout=3m")
	c.Check("old pod deleted while the new one is down")

	n.run("helm rollback gopherwood")
	n.awaitRollout(3)
	c.checkSession("repair by helm rollback")
}

// forceBadValue returns when pod 2 has crashed. The other pods must not have been replaced.
func (n *namespace) forceBadValue() {
	n.Helper()
	before := n.pods()
	n.run(n.upgrade(badValue + " --no-hooks"))
	n.await("a crash of pod 2", func() error {
		if pods := n.pods(); len(pods) < 3 || pods[2].Metadata.UID == before[2].Metadata.UID || pods[2].restarts() == 0 {
			return fmt.Errorf("pod 2 has not crashed: %+v", pods)
		}
		return nil
	})
	n.expectReplaced(before, 1)
}

package pods

import (
	"os"
	"slices"
	"strings"
	"testing"

	"helm.sh/helm/v4/pkg/strvals"
)

// elsewhere begin commands of the page that have no business with the pods, or need a cluster.
var elsewhere = []string{"make image", "skopeo ", "sed ", "for n in ", "kubectl rollout ", "kubectl delete ", "kubectl patch ", "helm template "}

// readPage returns docs/install/kubernetes.md without the section on disaster recovery, and that section.
func readPage(t *testing.T) (rest, recovery string) {
	t.Helper()
	text, err := os.ReadFile("../../../docs/install/kubernetes.md")
	if err != nil {
		t.Fatal(err)
	}
	before, recovery, found := strings.Cut(string(text), "\n## Disaster recovery\n")
	if !found {
		t.Fatal("docs/install/kubernetes.md has no section on disaster recovery")
	}
	recovery, after, _ := strings.Cut(recovery, "\n## ")
	return before + "\n## " + after, recovery
}

// TestPage follows docs/install/kubernetes.md up to the way from Bitnami's chart: what helm is told is rendered and applied,
// and what kubectl runs in a pod runs there.
func TestPage(t *testing.T) {
	page, _ := readPage(t)
	page, _, found := strings.Cut(page, "\n## From Bitnami's chart\n")
	if !found {
		t.Fatal("docs/install/kubernetes.md has no such section")
	}
	c := newCluster(t)
	c.secrets["gopherwood-client"] = certificate(t, "gopherwood")
	c.secrets["gopherwood-quorum"] = certificate(t, "*.gopherwood-headless.default.svc", "*.gopherwood-headless.default.svc.cluster.local")
	values := object{}
	for line := range strings.Lines(strings.ReplaceAll(page, "\\\n", "")) {
		command, ok := strings.CutPrefix(strings.TrimSpace(line), "$ ")
		if !ok || slices.ContainsFunc(elsewhere, func(s string) bool { return strings.HasPrefix(command, s) }) {
			continue
		}
		t.Log(command)
		switch words := strings.Fields(command); words[0] + " " + words[1] {
		case "helm install":
			c.reset()
			values = object{}
			fallthrough
		case "helm upgrade":
			for i, w := range words {
				if w != "--set" {
					continue
				}
				if err := strvals.ParseInto(words[i+1], values); err != nil {
					t.Fatal(err)
				}
			}
			c.render(values)
			c.apply()
			c.voters(len(c.pods))
		case "kubectl exec":
			c.follow(words[2], words[4:])
		default:
			t.Error("the test doesn't know what that does")
		}
	}
	c.voters(3)
}

// reset ends all pods and empties their volumes.
func (c *cluster) reset() {
	c.t.Helper()
	for _, n := range c.numbers() {
		name := c.pods[n].name
		c.remove(n, "TERM")
		if err := os.RemoveAll(c.claim("data", name)); err != nil {
			c.t.Fatal(err)
		}
	}
}

// follow runs a command in the pod that the page names, or in the leader's where the page can only say "here 2".
func (c *cluster) follow(pod string, words []string) {
	c.t.Helper()
	p := c.pods[int(pod[len(pod)-1]-'0')]
	if len(words) > 2 && (words[2] == "add" || words[2] == "remove") {
		p = c.leader()
	}
	out, err := p.exec("sh", "-c", strings.ReplaceAll(strings.Join(words, " "), ">backup", ">/dev/null"))
	if err != nil {
		c.t.Errorf("%v: %s", err, out)
	}
	c.t.Log(out)
}

package kubernetes

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/manual"
	"gopherwood/internal/platform/test/poll"
)

const (
	page = "install/kubernetes.md"
	// maxWait bounds each command and each wait for a condition.
	maxWait      = 4 * time.Minute
	pollInterval = time.Second
)

// namespace is an operator's terminal: kubectl's current namespace, and a working directory that has the chart.
type namespace struct {
	*testing.T
	dir  string
	page string // whose commands it runs
	app  string // the name of the servers' pods
}

func newTerminal(t *testing.T, page, app string) *namespace {
	t.Helper()
	if kube == nil {
		t.Skip("needs a Kubernetes cluster: make deploy-test")
	}
	n := &namespace{T: t, dir: t.TempDir(), page: page, app: app}
	n.run("ln -s '" + root + "/deploy' deploy")
	return n
}

func newNamespace(t *testing.T, name string) *namespace {
	t.Helper()
	n := newTerminal(t, page, "gopherwood")
	n.run("kubectl create namespace " + name)
	n.run("kubectl label namespace " + name + " pod-security.kubernetes.io/enforce=restricted")
	n.run("kubectl config set-context --current --namespace " + name)
	t.Cleanup(func() {
		if t.Failed() {
			out, _ := n.try("kubectl get pods -o wide; kubectl get events | tail -n 20; " +
				"kubectl logs -l app.kubernetes.io/instance=gopherwood --all-containers --prefix --tail=30 --ignore-errors")
			t.Log(out)
		}
		n.run("kubectl delete statefulset,job,pod --all --now") // the node has room for only eight servers
	})
	return n
}

// try runs a command line inside the lab.
func (n *namespace) try(command string) (string, error) {
	return kube.Do(nil, "run", "env", "-C", n.dir, "timeout", fmt.Sprint(poll.Scale(maxWait).Seconds()),
		"bash", "-o", "pipefail", "-c", command)
}

// run ends the test unless the command succeeds and prints all of want.
func (n *namespace) run(command string, want ...string) string {
	n.Helper()
	out, err := n.try(command)
	if err != nil {
		n.Fatal(err)
	}
	n.expect(command, out, want)
	return out
}

// refuse ends the test unless the command fails and prints all of want.
func (n *namespace) refuse(command string, want ...string) {
	n.Helper()
	out, err := n.try(command)
	if err == nil {
		n.Fatalf("%s succeeded:\n%s", command, out)
	}
	n.expect(command, out, want)
}

func (n *namespace) expect(command, out string, want []string) {
	n.Helper()
	for _, w := range want {
		if !strings.Contains(out, w) {
			n.Fatalf("%s did not print %q:\n%s", command, w, out)
		}
	}
}

// repeat runs a command until it succeeds.
func (n *namespace) repeat(command string) {
	n.Helper()
	n.await(command, func() error {
		_, err := n.try(command)
		return err
	})
}

// await polls until the condition returns nil.
func (n *namespace) await(what string, condition func() error) {
	n.Helper()
	poll.Options{Timeout: maxWait, Interval: pollInterval}.NoError(n, what, condition)
}

// save writes a file in the working directory.
func (n *namespace) save(name, text string) {
	n.Helper()
	if err := os.WriteFile(filepath.Join(n.dir, name), []byte(text), 0o644); err != nil {
		n.Fatal(err)
	}
}

// commands returns the commands of a section of the page that contain part.
func (n *namespace) commands(section, part string) (all []string) {
	n.Helper()
	for _, s := range manual.Steps(n, n.page, "## "+section) {
		if s.Command != "" && strings.Contains(s.Command, part) {
			command, _, _ := strings.Cut(s.Command, "  # ") // so that flags can be appended
			all = append(all, command)
		}
	}
	if len(all) == 0 {
		n.Fatalf("%s has no command with %q under %q", n.page, part, section)
	}
	return all
}

// command returns the first of them.
func (n *namespace) command(section, part string) string {
	n.Helper()
	return n.commands(section, part)[0]
}

// block returns the first file that a section of the page shows.
func (n *namespace) block(section string) string {
	n.Helper()
	steps := manual.Steps(n, n.page, "## "+section)
	i := slices.IndexFunc(steps, func(s manual.Step) bool { return s.Text != "" })
	if i < 0 {
		n.Fatalf("%s shows no file under %q", n.page, section)
	}
	return steps[i].Text
}

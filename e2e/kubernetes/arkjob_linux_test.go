package kubernetes

import (
	"encoding/json"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/e2e/internal/manual"
)

const tutorial = "ark/tutorial.md"

var loadTrainer = sync.OnceValue(func() error {
	_, err := kube.Do(nil, "python", "registry.example.org/trainer:1")
	return err
})

// arkRelease is the tutorial's release, with the training job in the tutorial's pod.
type arkRelease struct {
	*namespace
	jobs []string // the namespaces whose pod trainer runs the job
}

// installArk follows the tutorial, apart from building the images. The flags are added to helm install.
func installArk(t *testing.T, flags string) *arkRelease {
	t.Helper()
	a := &arkRelease{namespace: newTerminal(t, "ark/kubernetes.md", "ark")}
	if err := loadTrainer(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.uninstall)
	a.run("ln -s '" + root + "/.cache/image/gopherwood-" + runtime.GOARCH + "' gopherwood")
	a.save("train.py", manual.Steps(t, tutorial, "## The program")[0].Text)
	files := []string{"Dockerfile", "ark.yaml", "trainer.yaml"}
	var out string
	for _, step := range manual.Steps(t, tutorial, "## Kubernetes") {
		program, _, _ := strings.Cut(step.Command, " ")
		switch began := time.Now(); {
		case step.Command == "":
			a.save(files[0], step.Text)
			files = files[1:]
		case strings.Contains(step.Command, " install ark "):
			a.run(step.Command + " " + flags)
		case !slices.Contains([]string{"make", "skopeo", "docker"}, program):
			if out = a.run(step.Command); strings.Contains(step.Command, "rollout status") {
				t.Logf("install: ready after %.0f s", time.Since(began).Seconds())
			}
		}
	}
	a.expect("the tutorial's last command", out, []string{`{"step": 10}`})
	a.run("kubectl config set-context --current --namespace ark")
	a.startJob("training")
	a.check("install")
	return a
}

func (a *arkRelease) uninstall() {
	if a.Failed() {
		out, _ := a.try("kubectl get pods -A -o wide; kubectl get events -A | tail -n 20; cat *.log; " +
			"kubectl -n ark logs -l app.kubernetes.io/instance=ark --all-containers --prefix --tail=40 --ignore-errors")
		a.Log(out)
	}
	a.run("kubectl delete pod -A --field-selector metadata.name=trainer --now; " +
		"helm -n ark uninstall ark --ignore-not-found; kubectl delete namespace ark training --ignore-not-found")
}

func (a *arkRelease) startJob(namespace string) {
	a.Helper()
	a.run(fmt.Sprintf("setsid kubectl -n %[1]s exec -i trainer -- python3 - <'%[2]s' >%[1]s.log 2>&1 &",
		namespace, root+"/e2e/kubernetes/testdata/job.py"))
	a.repeat("kubectl -n " + namespace + " exec trainer -- curl -s 127.0.0.1:8000/report")
	a.jobs = append(a.jobs, namespace)
}

// check is checkDespiteErrors for an operation that may only delay the job.
func (a *arkRelease) check(operation string) {
	a.Helper()
	if errors := a.checkDespiteErrors(operation); len(errors) > 0 {
		a.Errorf("%s: the job got errors: %v", operation, errors)
	}
}

// checkDespiteErrors waits until the jobs work, logs their longest pauses, and ends the test if data was wrong or lost.
func (a *arkRelease) checkDespiteErrors(operation string) (errors []string) {
	a.Helper()
	for _, namespace := range a.jobs {
		var report struct {
			Pauses map[string]float64
			Errors map[string]int
			Files  int
			Wrong  []string
		}
		text := a.run("kubectl -n " + namespace + " exec trainer -- curl -sS 127.0.0.1:8000/report")
		if err := json.Unmarshal([]byte(text), &report); err != nil || len(report.Wrong) > 0 || report.Files == 0 {
			a.Fatalf("%s: %v: %s", operation, err, text)
		}
		a.Logf("%s: longest pauses %v s; errors %v; %d checkpoints verified",
			operation, report.Pauses, report.Errors, report.Files)
		for text := range report.Errors {
			errors = append(errors, text)
		}
	}
	return errors
}

// awaitServers waits until so many servers are ready and healthy. None may have crashed.
func (a *arkRelease) awaitServers(size int) {
	a.Helper()
	a.run(a.command("Upgrading", "rollout status"))
	a.await("ready servers", func() error {
		if pods := a.pods(); len(pods) != size || slices.ContainsFunc(pods, func(p pod) bool { return !p.isReady() }) {
			return fmt.Errorf("want %d ready pods: %+v", size, pods)
		}
		return nil
	})
	a.repeat("kubectl exec ark-1 -- gopherwood ark status --check")
	for _, p := range a.pods() {
		if p.restarts() > 0 {
			a.Errorf("%s has crashed:\n%s", p.Metadata.Name, a.run("kubectl logs --previous --tail=60 "+p.Metadata.Name))
		}
	}
}

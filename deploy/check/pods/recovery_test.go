package pods

import (
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/yaml"
)

// TestPageRecovery follows "Disaster recovery" in docs/install/kubernetes.md: once from a surviving volume, once from a backup.
func TestPageRecovery(t *testing.T) {
	_, section := readPage(t)
	for _, way := range []struct {
		name, skipped string
		lost          []int
	}{{"recover", "cluster restore", []int{1, 2}}, {"restore", "cluster recover", []int{0, 1, 2}}} {
		t.Run(way.name, func(t *testing.T) {
			c := newCluster(t)
			c.render(object{})
			c.apply()
			c.pods[0].want("", "gopherwood", "create", "/greeting", "hello")
			c.pods[0].typed("gopherwood cluster backup - --admin localhost:8080 >backup")
			for _, n := range way.lost {
				name := c.pods[n].name
				c.remove(n, "KILL")
				c.deleteClaim("data-" + name)
			}
			for _, n := range way.lost { // the set replaces them, with empty volumes
				p := c.create(n)
				p.until(p.container().StartupProbe, readyLimit)
			}
			c.followRecovery(section, way.skipped)
			for _, p := range c.pods {
				p.want("hello", "gopherwood", "get", "/greeting")
			}
		})
	}
}

// followRecovery runs the section's commands, except those that contain skipped.
func (c *cluster) followRecovery(section, skipped string) {
	var rescue *pod
	for line := range strings.Lines(section) {
		command, ok := strings.CutPrefix(strings.TrimSpace(line), "$ kubectl ")
		if !ok || strings.Contains(command, skipped) {
			continue
		}
		c.t.Log(command)
		head, inPod, _ := strings.Cut(command, " -- ")
		switch {
		case strings.HasPrefix(head, "scale statefulset gopherwood --replicas="):
			_, count, _ := strings.Cut(head, "=")
			n, err := strconv.Atoi(count)
			if err != nil {
				c.t.Fatal(err)
			}
			*c.objects.StatefulSet.Spec.Replicas = int32(n)
			c.apply()
		case strings.HasPrefix(head, "wait "): // apply and startRescue have waited
		case strings.HasPrefix(head, "rollout status "):
			c.voters(len(c.pods))
		case head == "apply -f rescue.yaml":
			rescue = c.startRescue(section)
		case head == "exec rescue", head == "exec -i rescue":
			rescue.typed(inPod)
		case head == "exec gopherwood-0":
			c.pods[0].typed(inPod)
		case head == "delete pod rescue":
			rescue.end("KILL")
		case strings.HasPrefix(head, "delete pvc "):
			for _, name := range strings.Fields(strings.TrimSuffix(head, "--ignore-not-found"))[2:] {
				c.deleteClaim(name)
			}
		default:
			c.t.Fatal("the test doesn't know what that does")
		}
	}
}

// startRescue runs the pod whose manifest is in the section.
func (c *cluster) startRescue(section string) *pod {
	c.t.Helper()
	_, text, _ := strings.Cut(section, "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	var manifest corev1.Pod
	if err := yaml.UnmarshalStrict([]byte(text), &manifest); err != nil {
		c.t.Fatal(err)
	}
	p := &pod{c: c, name: manifest.Name, space: manifest.Name, spec: &manifest.Spec}
	c.run("ip", "netns", "add", p.space)
	p.start()
	c.t.Cleanup(func() {
		p.end("KILL")
		c.run("ip", "netns", "delete", p.space)
	})
	for end := time.Now().Add(readyLimit); ; time.Sleep(100 * time.Millisecond) {
		out, err := p.exec("true")
		if err == nil {
			return p
		}
		if time.Now().After(end) {
			c.t.Fatalf("%s does not start: %v: %s", p.name, err, out)
		}
	}
}

func (c *cluster) deleteClaim(name string) {
	c.t.Helper()
	if err := os.RemoveAll(filepath.Join(c.dir, name)); err != nil {
		c.t.Fatal(err)
	}
}

// typed runs what follows "kubectl exec POD --" on a command line: quotes and redirections are the operator's shell's.
func (p *pod) typed(command string) {
	p.c.t.Helper()
	cmd := exec.Command("sh", "-c", "runc exec "+p.space+" "+command)
	cmd.Dir = p.c.dir
	if out, err := cmd.CombinedOutput(); err != nil {
		p.c.t.Fatalf("%s: %s: %v: %s", p.name, command, err, out)
	}
}

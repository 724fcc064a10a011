package pods

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"testing"
	"time"

	"helm.sh/helm/v4/pkg/chart/common"

	"gopherwood/deploy/check/chart"
)

const (
	namespace = "default"
	path      = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
	// readyLimit bounds how long a server takes until it serves.
	readyLimit = time.Minute
	// maxPods bounds the addresses that one test gives out.
	maxPods = 50
)

// cluster has the objects of one release, and its pods.
type cluster struct {
	t       *testing.T
	dir     string // logs and volumes
	image   string // its files, unpacked
	hosts   string // a file with the names of all pods
	objects *chart.Objects
	secrets map[string]map[string]string
	pods    map[int]*pod
	made    int // pods so far
}

// newCluster makes one without pods, or skips the test where it can't run.
func newCluster(t *testing.T) *cluster {
	t.Helper()
	archive := os.Getenv("GOPHERWOOD_PODS")
	if archive == "" {
		t.Skip("runs containers: make deploy-test")
	}
	c := &cluster{t: t, dir: t.TempDir(), image: t.TempDir(), pods: map[int]*pod{}, secrets: map[string]map[string]string{}}
	for dir := c.dir; dir != os.TempDir() && dir != "/"; dir = filepath.Dir(dir) { // the containers' user has to get through
		if err := os.Chmod(dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Chmod(c.image, 0o755); err != nil {
		t.Fatal(err)
	}
	c.hosts = filepath.Join(c.dir, "hosts")
	c.unpack(archive)
	t.Cleanup(func() {
		for _, n := range c.numbers() {
			c.remove(n, "KILL")
		}
		if t.Failed() {
			logs, _ := filepath.Glob(filepath.Join(c.dir, "*.log"))
			for _, name := range logs {
				text, _ := os.ReadFile(name)
				t.Logf("%s:\n%s", filepath.Base(name), text)
			}
		}
	})
	return c
}

// unpack lays out an image as `docker load` takes it.
func (c *cluster) unpack(archive string) {
	c.t.Helper()
	dir := c.t.TempDir()
	c.run("tar", "-xf", archive, "-C", dir)
	text, err := os.ReadFile(filepath.Join(dir, "manifest.json"))
	var images []struct{ Layers []string }
	if err == nil {
		err = json.Unmarshal(text, &images)
	}
	if err != nil {
		c.t.Fatal(err)
	}
	for _, layer := range images[0].Layers {
		c.run("tar", "-xzf", filepath.Join(dir, layer), "-C", c.image)
	}
}

func (c *cluster) run(words ...string) {
	c.t.Helper()
	if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
		c.t.Fatalf("%q: %v: %s", words, err, out)
	}
}

// render gives the release the chart's objects for some values.
func (c *cluster) render(values object) {
	c.t.Helper()
	text, _, err := chart.Render("../../chart/gopherwood", common.ReleaseOptions{Name: "gopherwood", Namespace: namespace}, values)
	if err == nil {
		c.objects, err = chart.Decode(text)
	}
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) numbers() []int { return slices.Sorted(maps.Keys(c.pods)) }

// create makes a pod of the set as it is, with a new address.
func (c *cluster) create(n int) *pod {
	c.t.Helper()
	if c.made++; c.made > maxPods {
		c.t.Fatal("too many pods")
	}
	set := c.objects.StatefulSet
	p := &pod{
		c: c, name: fmt.Sprintf("%s-%d", set.Name, n), number: n, template: &set.Spec.Template, spec: &set.Spec.Template.Spec,
		addr: fmt.Sprintf("10.244.0.%d", c.made+1), space: fmt.Sprintf("pod%d", c.made),
	}
	c.run("ip", "netns", "add", p.space)
	c.run("ip", "link", "add", p.space, "master", "pods", "up", "type", "veth", "peer", "name", "eth0", "netns", p.space)
	c.run("ip", "-n", p.space, "address", "add", p.addr+"/24", "dev", "eth0")
	c.run("ip", "-n", p.space, "link", "set", "lo", "up")
	c.run("ip", "-n", p.space, "link", "set", "eth0", "up")
	c.pods[n] = p
	p.start()
	c.name()
	return p
}

// remove ends a pod and forgets its address.
func (c *cluster) remove(n int, signal string) {
	c.t.Helper()
	c.pods[n].end(signal)
	c.run("ip", "netns", "delete", c.pods[n].space)
	delete(c.pods, n)
	c.name()
}

// name writes the names of the pods that there are, without making the file anew: containers have it mounted.
func (c *cluster) name() {
	c.t.Helper()
	text := "127.0.0.1 localhost\n"
	for _, n := range c.numbers() {
		p := c.pods[n]
		name := fmt.Sprintf("%s.%s.%s.svc", p.name, c.objects.StatefulSet.Spec.ServiceName, namespace)
		text += fmt.Sprintf("%s %s.cluster.local %s %s\n", p.addr, name, name, p.name)
	}
	if err := os.WriteFile(c.hosts, []byte(text), 0o644); err != nil {
		c.t.Fatal(err)
	}
}

// claim is the folder of a volume that outlives its pod.
func (c *cluster) claim(name, pod string) string { return filepath.Join(c.dir, name+"-"+pod) }

// volume is the folder with a volume's files.
func (c *cluster) volume(p *pod, name string) (string, error) {
	for _, v := range p.spec.Volumes {
		if v.Name == name && v.PersistentVolumeClaim != nil { // one that the set has made
			return filepath.Join(c.dir, v.PersistentVolumeClaim.ClaimName), nil
		}
	}
	for _, claim := range c.objects.StatefulSet.Spec.VolumeClaimTemplates {
		if claim.Name == name {
			dir := c.claim(name, p.name)
			if err := os.MkdirAll(filepath.Join(dir, "lost+found"), 0o700); err != nil { // as a new ext4 has it, for root alone
				return "", err
			}
			if err := os.Chown(dir, 0, int(*p.spec.SecurityContext.FSGroup)); err != nil {
				return "", err
			}
			return dir, os.Chmod(dir, 0o775|os.ModeSetgid)
		}
	}
	files := map[string]string{}
	for _, v := range p.spec.Volumes {
		switch {
		case v.Name != name:
		case v.EmptyDir != nil:
			dir := c.t.TempDir()
			return dir, os.Chmod(dir, 0o777)
		case v.ConfigMap != nil:
			for _, m := range c.objects.ConfigMaps {
				if m.Name == v.ConfigMap.Name {
					files = m.Data
				}
			}
		case v.Secret != nil:
			files = c.secrets[v.Secret.SecretName]
		}
	}
	if len(files) == 0 {
		return "", fmt.Errorf("volume %s of %s has no files", name, p.name)
	}
	dir := c.t.TempDir()
	for key, text := range files {
		if err := os.WriteFile(filepath.Join(dir, key), []byte(text), 0o644); err != nil {
			return "", err
		}
	}
	return dir, os.Chmod(dir, 0o755)
}

// leads finds the leader's number, which is its pod's, in the list of members.
var leads = regexp.MustCompile(`(?m)^(\d+) .* leader `)

// leader is the pod of the server that leads.
func (c *cluster) leader() *pod {
	c.t.Helper()
	for end := time.Now().Add(readyLimit); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		for _, n := range c.numbers() {
			out, _ := c.pods[n].exec("gopherwood", "cluster", "members")
			if m := leads.FindStringSubmatch(out); m != nil {
				n, _ = strconv.Atoi(m[1])
				if p := c.pods[n]; p != nil {
					return p
				}
			}
		}
	}
	c.t.Fatal("nobody leads")
	return nil
}

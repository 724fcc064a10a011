package pods

import (
	"fmt"
	"os"
	"os/exec"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/deploy/check/chart"
)

// TestMain makes the network of all pods. make deploy-test has put this process into namespaces of its own.
func TestMain(m *testing.M) {
	if os.Getenv("GOPHERWOOD_PODS") != "" {
		for _, line := range []string{
			"mount -t tmpfs none /run", // names of namespaces and containers that end with this process
			"ip link set lo up",
			"ip link add pods address 02:00:00:00:00:01 type bridge", // else it takes its ports', which come and go, and pods send to the old one
			"ip address add 10.244.0.1/24 dev pods",
			"ip link set pods up",
		} {
			words := strings.Fields(line)
			if out, err := exec.Command(words[0], words[1:]...).CombinedOutput(); err != nil {
				fmt.Fprintf(os.Stderr, "%s: %v: %s", line, err, out)
				os.Exit(1)
			}
		}
	}
	os.Exit(m.Run())
}

// apply does with the objects what a StatefulSet would: it ends pods beyond its replicas, makes those that are missing,
// and then replaces those that were made after another template, the highest number first, each when all others are
// ready.
func (c *cluster) apply() {
	c.t.Helper()
	set := c.objects.StatefulSet
	for _, n := range slices.Backward(c.numbers()) {
		if n >= int(*set.Spec.Replicas) {
			c.remove(n, "TERM")
		}
	}
	for n := range int(*set.Spec.Replicas) {
		if c.pods[n] == nil {
			c.create(n)
		}
	}
	for _, n := range slices.Backward(c.numbers()) {
		for _, p := range c.pods {
			p.ready()
		}
		if !reflect.DeepEqual(c.pods[n].template, &set.Spec.Template) {
			c.remove(n, "TERM")
			began := time.Now()
			p := c.create(n)
			p.ready()
			c.t.Logf("%s was ready %v after it was made anew", p.name, time.Since(began).Round(time.Second/10))
		}
	}
}

// The plain manifests: three servers become an ensemble, lose a process and a node with its disk, and are restarted
// with another setting, while a client writes.
func TestThree(t *testing.T) {
	c := newCluster(t)
	text, err := os.ReadFile("../../kubernetes/gopherwood.yaml")
	if err == nil {
		c.objects, err = chart.Decode(string(text))
	}
	if err != nil {
		t.Fatal(err)
	}
	c.apply()
	w := c.write()

	p := c.leader()
	p.end("KILL")
	p.start() // the container alone
	p.ready()
	lost := c.leader()
	c.remove(lost.number, "KILL")
	if err := os.RemoveAll(c.claim("data", lost.name)); err != nil {
		t.Fatal(err)
	}
	c.render(object{"config": object{"maxClientCnxns": 100}})
	c.preUpgrade(fmt.Sprintf("server %d does not answer", lost.number))
	c.create(lost.number).ready()
	c.preUpgrade("")
	c.apply()

	w.check()
	c.leader().want("healthy", "gopherwood", "cluster", "doctor")
	c.pods[0].want("standard output holds the state", "sh", "-c", "gopherwood cluster backup - --admin localhost:8080 >/dev/null")
}

// One server grows by replicaCount alone. The pre-upgrade check refuses each scale-down until the votes are removed.
func TestScale(t *testing.T) {
	c := newCluster(t)
	c.render(object{"replicaCount": 1})
	c.apply()
	w := c.write()
	for _, size := range []int{3, 5, 3, 5, 1} {
		c.render(object{"replicaCount": size})
		if old := len(c.pods); old > size { // the worst case: the leader is among those that go
			c.change("transfer", old-1)
			c.preUpgrade("voters would leave")
			for n := old - 1; n >= size; n-- {
				c.change("remove", n)
			}
		}
		c.preUpgrade("")
		c.apply()
		c.voters(size)
		c.leader().want("healthy", "gopherwood", "cluster", "doctor")
	}
	w.check()
}

// preUpgrade runs the command of the chart's pre-upgrade job, in a server's pod. It has to fail with the refusal, or
// succeed if that is empty.
func (c *cluster) preUpgrade(refusal string) {
	c.t.Helper()
	job, p := c.objects.Check.Spec.Template.Spec.Containers[0], c.pods[c.numbers()[0]]
	_, expand := p.environment()
	words := slices.Concat(job.Command, job.Args)
	for i := range words {
		words[i] = expand(words[i])
	}
	if refusal != "" {
		words = append(words, "--timeout=3s")
	}
	out, err := p.exec(words...)
	if (err != nil) != (refusal != "") || !strings.Contains(out, refusal) || strings.Contains(out, "nothing was checked") {
		c.t.Errorf("the pre-upgrade check: %v: %s; want refusal %q", err, out, refusal)
	}
	c.t.Log(out)
}

// change runs a command of gopherwood cluster about a server in the leader's pod, and once more if another one leads
// then: who removes itself hands over first.
func (c *cluster) change(command string, server int) {
	c.t.Helper()
	var out string
	var err error
	for range 2 {
		if out, err = c.leader().exec("gopherwood", "cluster", command, strconv.Itoa(server), "--admin", "localhost:8080"); err == nil {
			return
		}
	}
	c.t.Errorf("cluster %s %d: %v: %s", command, server, err, out)
}

// voters waits until the ensemble has so many.
func (c *cluster) voters(want int) {
	c.t.Helper()
	for end := time.Now().Add(readyLimit); ; time.Sleep(100 * time.Millisecond) {
		out, err := c.leader().exec("gopherwood", "cluster", "members")
		if err == nil && strings.Count(out, " voter ") == want {
			return
		}
		if time.Now().After(end) {
			c.t.Fatalf("want %d voters: %v\n%s", want, err, out)
		}
	}
}

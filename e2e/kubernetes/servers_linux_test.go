package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"gopherwood/e2e/internal/recorder"
	"gopherwood/replica/admin"
)

// pod is a server's pod.
type pod struct {
	Metadata struct {
		Name, UID   string
		Annotations map[string]string
	}
	Spec   struct{ Containers []struct{ Image string } }
	Status struct {
		PodIP             string
		ContainerStatuses []struct {
			Ready        bool
			RestartCount int
		}
	}
}

func (p pod) isReady() bool {
	return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].Ready
}

func (p pod) restarts() int {
	if len(p.Status.ContainerStatuses) == 0 {
		return 0
	}
	return p.Status.ContainerStatuses[0].RestartCount
}

// pods returns the servers' pods, by name.
func (n *namespace) pods() []pod {
	n.Helper()
	var list struct{ Items []pod }
	text := n.run("kubectl get pods -o json -l app.kubernetes.io/name=" + n.app)
	if err := json.Unmarshal([]byte(text), &list); err != nil {
		n.Fatal(err)
	}
	return list.Items
}

// expectReplaced ends the test unless so many of the pods are gone.
func (n *namespace) expectReplaced(before []pod, want int) {
	n.Helper()
	var names []string
	now := n.pods()
	for _, old := range before {
		if !slices.ContainsFunc(now, func(p pod) bool { return p.Metadata.UID == old.Metadata.UID }) {
			names = append(names, old.Metadata.Name)
		}
	}
	if len(names) != want {
		n.Fatalf("pods %v were replaced, want %d", names, want)
	}
}

// awaitRollout waits until the rollout is complete, with so many ready pods and voters.
func (n *namespace) awaitRollout(size int) {
	n.Helper()
	n.run(n.command("Install", "rollout status"))
	n.await("ready pods and voters", func() error {
		pods := n.pods()
		if len(pods) != size || slices.ContainsFunc(pods, func(p pod) bool { return !p.isReady() }) {
			return fmt.Errorf("want %d ready pods: %+v", size, pods)
		}
		_, status, err := findLeader(pods)
		if err != nil {
			return err
		}
		isMissing := func(m admin.Member) bool { return m.Kind != "voter" || !m.Connected && !m.Active }
		if status.Joint || len(status.Members) != size || slices.ContainsFunc(status.Members, isMissing) {
			return fmt.Errorf("want %d connected voters: %+v", size, status.Members)
		}
		return nil
	})
}

// findLeader asks the pods by address, so it does not depend on DNS.
func findLeader(pods []pod) (name string, status admin.Status, err error) {
	for _, p := range pods {
		var s admin.Status
		if getJSON("http://"+p.Status.PodIP+":8080/replica/status", &s) == nil && s.Leads {
			return p.Metadata.Name, s, nil
		}
	}
	return "", status, errors.New("no pod is the leader")
}

// getJSON reads from an address inside the lab.
func getJSON(url string, v any) error {
	dial := func(_ context.Context, network, address string) (net.Conn, error) {
		return kube.Dial(network, address, time.Second)
	}
	client := http.Client{Transport: &http.Transport{DialContext: dial, DisableKeepAlives: true}, Timeout: 10 * time.Second}
	reply, err := client.Get(url)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	return json.NewDecoder(reply.Body).Decode(v)
}

// client writes through the service.
type client struct {
	*recorder.Recorder
	n       *namespace
	service atomic.Pointer[string] // IP address and port
}

func (n *namespace) startClient() *client {
	n.Helper()
	c := &client{n: n}
	c.resolve()
	c.Recorder = recorder.Start(n, func(network, _ string, timeout time.Duration) (net.Conn, error) {
		return kube.Dial(network, *c.service.Load(), timeout)
	}, *c.service.Load())
	return c
}

// resolve looks up the service, whose address changes when it is recreated.
func (c *client) resolve() {
	c.n.Helper()
	address := strings.TrimSpace(c.n.run("kubectl get service gopherwood -o jsonpath={.spec.clusterIP}")) + ":2181"
	c.service.Store(&address)
}

// checkSession is Check for an operation through which clients keep their sessions.
func (c *client) checkSession(operation string) {
	c.n.Helper()
	if c.Check(operation).ExpiredSessions > 0 {
		c.n.Errorf("%s: the client's session expired", operation)
	}
}

// install runs a command that creates three servers, and starts a client.
func (n *namespace) install(command string) *client {
	n.Helper()
	began := time.Now()
	n.run(command)
	c := n.startClient()
	n.Logf("install: first write after %.0f s", time.Since(began).Seconds())
	n.awaitRollout(3)
	return c
}

// upgrade returns the page's helm upgrade with more flags.
func (n *namespace) upgrade(flags string) string {
	n.Helper()
	return n.command("Upgrading", "helm upgrade") + " " + flags
}

// restartAll runs a command that must replace all three pods, and logs how long each took.
func (c *client) restartAll(operation, command string) {
	c.n.Helper()
	before := c.n.pods()
	c.n.run(command)
	began := time.Now()
	c.n.awaitRollout(3)
	c.n.Logf("%s: %.1f s per pod", operation, time.Since(began).Seconds()/3)
	c.n.expectReplaced(before, 3)
	c.checkSession(operation)
}

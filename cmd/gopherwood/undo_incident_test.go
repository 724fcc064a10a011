package main

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// znode is one incarnation of a path.
type znode struct {
	path, data string
	mode       zk.CreateMode
}

// incident is a random mistaken deletion among other clients' writes, with its own record of what was lost.
type incident struct {
	t     *testing.T
	rng   *rand.Rand
	addr  string
	root  string
	other *client.Client

	live      map[string]znode
	deleted   []znode // by mistake, and not since replaced by an exact copy
	deletedMs int64   // the time of the last of those
	values    int
	story     []string
}

func newIncident(t *testing.T, addr string, seed uint64) *incident {
	in := &incident{t: t, rng: rand.New(rand.NewPCG(seed, 0)), addr: addr, root: fmt.Sprintf("/seed%d/app", seed), live: map[string]znode{}}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log("\n" + strings.Join(in.story, "\n"))
		}
	})
	in.other = in.connect()
	_, err := in.other.Create(t.Context(), zk.Parent(in.root), nil, client.CreateOptions{})
	in.must(err)
	for range 6 + in.rng.IntN(10) {
		in.produce()
	}
	return in
}

func (in *incident) must(err error) {
	in.t.Helper()
	if err != nil {
		in.t.Fatal(err)
	}
}

func (in *incident) connect() *client.Client {
	c, err := client.Connect(in.t.Context(), in.addr, client.Options{})
	in.must(err)
	in.t.Cleanup(func() { c.Close() })
	return c
}

func (in *incident) note(c *client.Client, format string, args ...any) {
	who := "other"
	if c != in.other {
		who = fmt.Sprintf("%#x", c.SessionID())
	}
	in.story = append(in.story, fmt.Sprintf("%#x %s: ", c.LastZxid(), who)+fmt.Sprintf(format, args...))
}

func (in *incident) choose(from ...string) string { return from[in.rng.IntN(len(from))] }

func (in *incident) newValue() string {
	in.values++
	return fmt.Sprint("v", in.values)
}

// subtree lists children before their parents.
func (in *incident) subtree(top string) []string {
	paths := slices.DeleteFunc(slices.Sorted(maps.Keys(in.live)), func(p string) bool { return !change.Within(p, top) })
	slices.Reverse(paths)
	return paths
}

// create makes missing parents too. It does nothing if the path is taken.
func (in *incident) create(c *client.Client, n znode) {
	if parent := zk.Parent(n.path); n.path != in.root {
		in.create(c, znode{path: parent, data: in.choose("", in.newValue())})
		if p, exists := in.live[parent]; !exists || p.mode.IsEphemeral() {
			return
		}
	}
	if _, taken := in.live[n.path]; taken {
		return
	}
	for time.Now().UnixMilli() <= in.deletedMs { // undo tells the znodes at one path apart by ctime
		runtime.Gosched()
	}
	var err error
	n.path, err = c.Create(in.t.Context(), n.path, []byte(n.data), client.CreateOptions{Mode: n.mode})
	in.must(err)
	in.live[n.path] = n
	in.note(c, "create %v", n)
	if !n.mode.IsSequential() {
		in.deleted = slices.DeleteFunc(in.deleted, func(d znode) bool { return d == n })
	}
}

func (in *incident) fixedPath() string {
	return in.root + in.choose("/a/x", "/a/y", "/a/sub/z", "/b/x", "/b/y", "/c")
}

func (in *incident) produce() {
	if in.rng.IntN(2) == 0 {
		in.create(in.other, znode{path: in.fixedPath(), data: in.newValue()})
	} else {
		in.create(in.other, znode{in.root + in.choose("/a", "/b") + "/q/job-", in.choose("same", in.newValue()), zk.ModePersistentSequential})
	}
}

func (in *incident) consume() {
	jobs := slices.DeleteFunc(in.subtree(in.root), func(p string) bool { return !in.live[p].mode.IsSequential() })
	if len(jobs) > 0 {
		job := in.choose(jobs...)
		in.must(in.other.Delete(in.t.Context(), job, -1))
		delete(in.live, job)
		in.note(in.other, "consume %s", job)
	}
}

func (in *incident) update(c *client.Client) {
	if paths := in.subtree(in.root); len(paths) > 0 {
		n := in.live[in.choose(paths...)]
		n.data = in.newValue()
		_, err := c.Set(in.t.Context(), n.path, []byte(n.data), -1)
		in.must(err)
		in.live[n.path] = n
		in.note(c, "set %v", n)
	}
}

// meanwhile has the other client write up to limit times.
func (in *incident) meanwhile(limit int) {
	for range in.rng.IntN(limit + 1) {
		switch in.rng.IntN(7) {
		case 0:
			in.consume()
		case 1:
			in.update(in.other)
		case 2:
			in.create(in.other, znode{in.choose(in.fixedPath(), in.root+"/a"), in.newValue(), zk.ModeEphemeral})
		default:
			in.produce()
		}
	}
}

// deleteAll sends a deleteall's requests, and stops after limit of them. It catches up with what is created meanwhile.
func (in *incident) deleteAll(c *client.Client, top string, limit int) {
	batch := []int{1, 3, 1000}[in.rng.IntN(3)]
	for range limit {
		paths := in.subtree(top)
		if paths = paths[:min(batch, len(paths))]; len(paths) == 0 {
			return
		}
		var txn client.Txn
		for _, p := range paths {
			txn.Delete(p, -1)
			if n := in.live[p]; !n.mode.IsEphemeral() {
				in.deleted = append(in.deleted, n)
			}
			delete(in.live, p)
		}
		if batch == 1 {
			in.must(c.Delete(in.t.Context(), paths[0], -1))
		} else {
			_, err := c.Multi(in.t.Context(), &txn)
			in.must(err)
		}
		in.deletedMs = time.Now().UnixMilli()
		in.note(c, "delete %v", paths)
		if in.rng.IntN(4) == 0 {
			in.meanwhile(2)
		}
	}
}

// happen makes one of the mistakes. The other client goes on afterwards.
func (in *incident) happen() {
	const complete = 100
	c, top := in.connect(), in.root+in.choose("", "", "/a", "/b")
	switch in.rng.IntN(5) {
	case 0:
		in.deleteAll(c, top, complete)
	case 1: // interrupted
		in.deleteAll(c, top, 1+in.rng.IntN(8))
	case 2: // interrupted, and run again
		in.deleteAll(c, top, 1+in.rng.IntN(8))
		in.meanwhile(3)
		in.deleteAll(in.connect(), top, complete)
	case 3: // again, after the other client has recreated some of it
		in.deleteAll(c, top, complete)
		in.meanwhile(6)
		in.deleteAll(c, top, complete)
	case 4: // several subtrees or znodes, among the session's own writes
		for range 2 + in.rng.IntN(3) {
			in.deleteAll(c, in.choose(in.root+"/a", in.root+"/b", in.fixedPath()), complete)
			switch in.rng.IntN(3) {
			case 0:
				in.update(c)
			case 1:
				in.create(c, znode{path: in.fixedPath(), data: in.newValue()})
			}
		}
	}
	in.meanwhile(8)
}

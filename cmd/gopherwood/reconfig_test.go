package main

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// reconfig asks a server for other members, in a session of its own, and returns what /zookeeper/config then says.
func reconfig(t *testing.T, addr, joining, leaving string) (string, zk.Code) {
	t.Helper()
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(clitest.Patience)); err != nil {
		t.Fatal(err)
	}
	call := func(body []byte) []byte {
		frame := append(binary.BigEndian.AppendUint32(nil, uint32(len(body))), body...)
		if _, err := conn.Write(frame); err != nil {
			t.Fatal(err)
		}
		var size [4]byte
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			t.Fatal(err)
		}
		answer := make([]byte, binary.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(conn, answer); err != nil {
			t.Fatal(err)
		}
		return answer
	}
	hello := wire.ConnectRequest{TimeOut: 10_000, Passwd: make([]byte, 16)}
	call(hello.Append(nil))
	req := wire.ReconfigRequest{CurConfigID: -1}
	if joining != "" {
		req.JoiningServers = []byte(joining)
	}
	if leaving != "" {
		req.LeavingServers = []byte(leaving)
	}
	head := wire.RequestHeader{Xid: 1, Type: zk.OpReconfig}
	d := wire.NewDecoder(call(req.Append(head.Append(nil))))
	var reply wire.ReplyHeader
	reply.Decode(&d)
	if reply.Err != zk.OK {
		return "", reply.Err
	}
	return string(d.Buffer()), zk.OK
}

// host is a server with files of its own, as an operator for Kubernetes makes them.
type host struct {
	t                  *testing.T
	dir, line, clients string
	run                *running
}

func newHost(t *testing.T, id int, role string) *host {
	h := &host{t: t, dir: t.TempDir(), clients: "127.0.0.1:" + clitest.UnusedPort(t)}
	h.line = fmt.Sprintf("server.%d=127.0.0.1:%s:%s:%s;%s", id, clitest.UnusedPort(t), clitest.UnusedPort(t), role, h.clients)
	h.write("myid", fmt.Sprint(id))
	h.write("zoo.cfg", "dataDir="+h.dir+"\ndynamicConfigFile="+h.dir+"/servers\nstandaloneEnabled=false\nreconfigEnabled=true\nskipACL=yes\nclientPortAddress=127.0.0.1\nadmin.enableServer=false\n")
	return h
}

func (h *host) write(name, text string) {
	h.t.Helper()
	if err := os.WriteFile(filepath.Join(h.dir, name), []byte(text), 0o600); err != nil {
		h.t.Fatal(err)
	}
}

func (h *host) start() { h.run = launch(h.t, "serve", "--config", filepath.Join(h.dir, "zoo.cfg")) }

// await waits until srvr says this mode.
func (h *host) await(mode string) {
	h.t.Helper()
	poll.NoError(h.t, h.line+" is a "+mode, func() error {
		got := awaitMode(h.t, h.clients)
		return poll.Expect(got == mode, "it is a %s", got)
	})
}

// listed is the file that zoo.cfg names.
func (h *host) listed() string {
	h.t.Helper()
	text, err := os.ReadFile(filepath.Join(h.dir, "zoo.cfg"))
	if err != nil {
		h.t.Fatal(err)
	}
	_, name, _ := strings.Cut(string(text), "dynamicConfigFile=")
	name, _, _ = strings.Cut(name, "\n")
	lines, err := os.ReadFile(name)
	if err != nil {
		h.t.Fatal(err)
	}
	return string(lines)
}

// Servers are named first and started later, as pods are, which are numbered from 0. They are listed at once, in the files too, and count when they are there.
func TestReconfigBeforeTheStart(t *testing.T) {
	one, two, three := newHost(t, 0, "participant"), newHost(t, 300, "participant"), newHost(t, 65534, "observer")
	one.write("servers", one.line)
	one.start()
	one.await("leader")
	for _, h := range []*host{two, three} {
		config, code := reconfig(t, one.clients, h.line, "")
		if code != zk.OK || !strings.Contains(config, h.line) {
			t.Fatalf("adding %s: %v\n%s", h.line, code, config)
		}
	}
	poll.NoError(t, "the file lists server 3", func() error {
		listed := one.listed()
		return poll.Expect(strings.Contains(listed, three.line), "it says\n%s", listed)
	})
	stop(t, one.run) // it comes back with a list of three, and is still enough
	one.start()
	one.await("leader")
	if _, code := reconfig(t, one.clients, "", "300"); code != zk.OK {
		t.Errorf("removing one that has not started: %v", code)
	}
	if _, code := reconfig(t, one.clients, two.line, ""); code != zk.OK {
		t.Errorf("adding it again: %v", code)
	}
	for _, h := range []*host{two, three} {
		h.write("servers", one.line+"\n"+two.line+"\n"+three.line)
		h.start()
	}
	three.await("observer")
	two.await("follower")
	stop(t, one.run) // it hands over to a voter
	one.start()
	one.await("follower")
	if _, code := reconfig(t, three.clients, "server.4=nonsense", ""); code != zk.ErrBadArguments {
		t.Errorf("a malformed line: %v", code)
	}
}

// Old images have each server's own line as 0.0.0.0. Nobody else is told that: the others know where it is.
func TestOwnLineIsEverywhere(t *testing.T) {
	var all []*host
	for id := 1; id <= 4; id++ {
		all = append(all, newHost(t, id, "participant"))
	}
	list := func(h *host, ids ...int) {
		var lines []string
		for _, i := range ids {
			line := all[i].line
			if all[i] == h {
				line = strings.Replace(line, "127.0.0.1", "0.0.0.0", 1)
			}
			lines = append(lines, line)
		}
		h.write("servers", strings.Join(lines, "\n"))
	}
	for _, h := range all[:3] {
		list(h, 0, 1, 2)
		h.start()
	}
	for _, h := range all[:3] {
		awaitMode(t, h.clients)
	}
	second := all[1]
	stop(t, second.run)
	for _, name := range []string{"log", "identity"} { // its disk is lost
		if err := os.RemoveAll(filepath.Join(second.dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	second.start()
	second.await("follower")
	list(all[3], 0, 1, 2, 3)
	all[3].start()
	awaitMode(t, all[3].clients)
	config, code := reconfig(t, all[0].clients, all[3].line, "")
	if code != zk.OK {
		t.Fatal(code)
	}
	all[3].await("follower")
	for _, h := range all {
		if peer, _, _ := strings.Cut(h.line, ":participant"); !strings.Contains(config, peer+":") {
			t.Errorf("/zookeeper/config lacks %s:\n%s", peer, config)
		}
	}
}

// A container may start before it can have its port for the other servers, or its name. It waits, if it is told to.
func TestWaitsForItsPort(t *testing.T) {
	h := newHost(t, 1, "participant")
	h.write("servers", h.line)
	taken, err := net.Listen("tcp", strings.Join(strings.Split(strings.TrimPrefix(h.line, "server.1="), ":")[:2], ":"))
	if err != nil {
		t.Fatal(err)
	}
	config, err := os.ReadFile(filepath.Join(h.dir, "zoo.cfg"))
	if err != nil {
		t.Fatal(err)
	}
	h.write("zoo.cfg", string(config)+"electionPortBindRetry=1\n")
	h.start()
	if err := <-h.run.done; err == nil || !strings.Contains(err.Error(), "the peer port") {
		t.Errorf("a port that stays taken: %v", err)
	}
	h.write("zoo.cfg", string(config)+"electionPortBindRetry=0\n")
	h.start()
	time.Sleep(100 * time.Millisecond)
	taken.Close()
	h.await("leader")
}

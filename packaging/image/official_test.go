package main

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"
)

// TestAlone: `docker run gopherwood`, and what people do with the container.
func TestAlone(t *testing.T) {
	u := unpack(t, "")
	data := volume(t, 0, 0) // as an engine makes it
	b := start(t, u, &box{volumes: map[string]string{"/data": data}})
	began := time.Now()
	b.until("zkCli.sh", "create", "/first", "write")
	t.Logf("%.2f s from its start to the first write", time.Since(began).Seconds())
	b.want("write\n", "zkCli.sh", "get", "/first")
	b.want("write\n", "bash", "bin/zkCli.sh", "-server", "localhost:2181", "get", "/first")
	b.want("imok", "bash", "-c", "echo ruok | nc localhost 2181")
	b.want("imok", "sh", "-c", "echo ruok | timeout 2 nc -w 2 -q 1 localhost 2181 | grep imok | tr -d '\\n'")
	b.want("Mode: standalone\n", "zkServer.sh", "status")
	b.want("write", "gopherwood", "get", "/first")
	if out, err := b.exec("bash", "-c", "grep ^Uid: /proc/1/status; cat /data/myid; hostname"); err != nil || strings.Join(strings.Fields(out), " ") != "Uid: 1000 1000 1000 1000 1 zoo1" {
		t.Errorf("%v: %s", err, out)
	}
	if log := b.stop(); strings.Contains(log, "level=WARN") || !strings.Contains(log, "msg=stopped") {
		t.Errorf("log:\n%s", log)
	}

	again := start(t, u, &box{user: "1000:1000", readOnly: true, volumes: map[string]string{"/data": data, "/conf": volume(t, 1000, 1000)}})
	again.until("zkServer.sh", "status")
	again.want("write\n", "zkCli.sh", "get", "/first")
	again.stop()
}

// compose is a file for Docker's compose, as far as the manual's needs it.
type compose struct {
	Services map[string]struct {
		Hostname    string
		Environment map[string]any
	}
}

// manualsCompose is the file that the manual has for three servers.
func manualsCompose(t *testing.T) compose {
	t.Helper()
	manual, err := os.ReadFile("../../docs/install/docker.md")
	if err != nil {
		t.Fatal(err)
	}
	_, text, _ := strings.Cut(string(manual), "```yaml\n")
	text, _, _ = strings.Cut(text, "```")
	var c compose
	if err := yaml.Unmarshal([]byte(text), &c); err != nil || len(c.Services) != 3 {
		t.Fatalf("%v in:\n%s", err, text)
	}
	return c
}

// TestThree runs the manual's file for compose, which has the official image's variables. Then a server dies.
func TestThree(t *testing.T) {
	u := unpack(t, "")
	c := manualsCompose(t)
	names := slices.Sorted(maps.Keys(c.Services))
	l := newLAN(t, names...)
	hosts := l.hosts(t, "")
	var all []*box
	began := time.Now()
	for _, name := range names {
		b := &box{host: c.Services[name].Hostname, network: l.space(name), volumes: map[string]string{"/etc/hosts": hosts + ":ro", "/data": volume(t, 0, 0)}}
		for variable, value := range c.Services[name].Environment {
			b.env = append(b.env, fmt.Sprintf("%s=%v", variable, value))
		}
		all = append(all, start(t, u, b))
	}
	all[0].until("zkCli.sh", "create", "/first", "write")
	t.Logf("%.2f s from their start to the first write", time.Since(began).Seconds())
	leaders := 0
	for _, b := range all {
		b.until("zkServer.sh", "status")
		b.want("Sync is OK\n", "zkCli.sh", "sync", "/")
		b.want("write\n", "zkCli.sh", "get", "/first")
		if out, err := b.exec("zkServer.sh", "status"); err == nil && out == "Mode: leader\n" {
			leaders++
		}
	}
	if leaders != 1 {
		t.Errorf("%d leaders", leaders)
	}
	all[2].stop()
	all[0].until("zkCli.sh", "-server", "zoo1,zoo2", "set", "/first", "again")
	all[1].want("Sync is OK\n", "zkCli.sh", "sync", "/")
	all[1].want("again\n", "zkCli.sh", "get", "/first")
}

// TestMountedConfig: a zoo.cfg that somebody mounts wins over variables, also from a disk that can't be written.
func TestMountedConfig(t *testing.T) {
	config := filepath.Join(scratch(t), "zoo.cfg")
	if err := os.WriteFile(config, []byte("dataDir=/data\nclientPort=2199\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	b := start(t, unpack(t, ""), &box{readOnly: true, env: []string{"ZOO_TICK_TIME=never"}, volumes: map[string]string{"/data": volume(t, 0, 0), "/conf/zoo.cfg": config + ":ro"}})
	b.until("nc", "-z", "localhost", "2199")
	b.want("Mode: standalone\n", "zkServer.sh", "status")
	b.stop()
}

// TestMistakes: who starts a container wrongly reads a sentence that says what to do.
func TestMistakes(t *testing.T) {
	u := unpack(t, "")
	old := volume(t, 0, 0)
	if err := os.Mkdir(filepath.Join(old, "version-2"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, tt := range map[string]struct {
		box  box
		code int
		says string
	}{
		"a wrong variable":    {box{env: []string{"ZOO_TICK_TIME=2s"}}, 2, "ZOO_TICK_TIME: tickTime=2s is not a number in milliseconds, such as 2000"},
		"a read-only disk":    {box{volumes: map[string]string{"/data": volume(t, 1000, 1000) + ":ro"}}, 2, "/data is read-only; mount a volume there that can be written to"},
		"another user":        {box{user: "5000:5000"}, 2, "user 5000 may not write to /conf. It belongs to user 1000: start the container as that one, or give the directory to user 5000 (chown), or mount a zoo.cfg at /conf/zoo.cfg"},
		"another user's data": {box{user: "1000:1000", volumes: map[string]string{"/data": volume(t, 0, 0)}}, 2, "user 1000 may not write to /data. It belongs to user 0"},
		"a ZooKeeper's data":  {box{volumes: map[string]string{"/data": old}}, 2, "/data contains ZooKeeper data (version-2); import it with: gopherwood migrate import /conf/zoo.cfg --data-dir NEW"},
		"no such program":     {box{args: []string{"status"}}, 1, "for a Gopherwood command, run: gopherwood status"},
	} {
		t.Run(name, func(t *testing.T) {
			if log := start(t, u, &tt.box).wait(tt.code); !strings.Contains(log, tt.says) {
				t.Errorf("%s\nwant %s", log, tt.says)
			}
		})
	}
}

// TestTakeOver: the volume of a ZooKeeper's container is taken over as the manual says.
func TestTakeOver(t *testing.T) {
	u := unpack(t, "")
	ours, old, data := volume(t, 0, 0), volume(t, 0, 0), volume(t, 0, 0)
	b := start(t, u, &box{volumes: map[string]string{"/data": ours}})
	b.until("zkCli.sh", "create", "/first", "write")
	b.stop()
	for _, run := range []struct {
		volumes map[string]string
		command string
	}{
		{map[string]string{"/data": ours, "/old": old}, "gopherwood migrate export /old/data --data-dir /data --for 3.9.5"}, // as a ZooKeeper leaves it
		{map[string]string{"/data": filepath.Join(old, "data"), "/new": data}, "gopherwood migrate import /conf/zoo.cfg --data-dir /new --no-log"},
	} {
		start(t, u, &box{volumes: run.volumes, args: strings.Fields(run.command)}).wait(0)
	}
	b = start(t, u, &box{volumes: map[string]string{"/data": data}})
	b.until("zkServer.sh", "status")
	b.want("write\n", "zkCli.sh", "get", "/first")
}

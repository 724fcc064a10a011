package docker

import (
	"archive/zip"
	"os"
	"runtime"
	"strings"
	"testing"

	"gopherwood/e2e/internal/manual"
	"gopherwood/e2e/internal/recorder"
)

const page = "install/docker.md"

// follow runs the docker commands among steps. The others need Helm or a registry, or have built the images.
func (s *shell) follow(steps []manual.Step) {
	s.t.Helper()
	ran := 0
	for _, step := range steps {
		if strings.Contains(step.Command, "docker ") {
			s.run(strings.ReplaceAll(step.Command, "-amd64.tar", "-"+runtime.GOARCH+".tar"))
			ran++
		}
	}
	if ran == 0 {
		s.t.Fatalf("no docker command in %v", steps)
	}
}

func TestBuildAndRun(t *testing.T) {
	s := newShell(t)
	s.run("ln -s " + root + "/dist .")
	s.follow(manual.Steps(t, page, "## Build and run"))
	s.want("hello\n", "docker exec zoo bash bin/zkCli.sh -server localhost:2181 get /greeting")
	s.want("Uid:\t1000\t1000", "docker exec zoo grep ^Uid: /proc/1/status")

	r := recorder.Start(t, engine.Dial, "127.0.0.1:2181")
	s.run("docker restart zoo")
	r.Check("docker run, restart")
	r.Stop()

	s.want("0\n", "docker stop zoo >/dev/null; docker wait zoo")
	if log := s.run("docker logs zoo"); strings.Contains(log, "level=WARN") || !strings.Contains(log, "msg=stopped") {
		t.Errorf("log:\n%s", log)
	}
	s.run("docker run -d --name again --user 1000:1000 --read-only -v zoo:/data $IMAGE")
	s.until("docker exec again zkCli.sh get /greeting | grep hello")
}

func TestThreeServers(t *testing.T) {
	s := newShell(t)
	steps := manual.Steps(t, page, "## Three servers with Compose")
	last := len(steps) - 1
	s.write("compose.yaml", steps[0].Text)
	s.follow(steps[:last])
	const modes = "for zoo in zoo1 zoo2 zoo3; do docker compose exec $zoo zkServer.sh status | sed s/^/$zoo:/; done"
	leader := func() string {
		s.until("[ $(" + modes + " | grep -c follower) = 2 ]")
		return strings.TrimSpace(s.run(modes + " | grep leader | cut -d: -f1"))
	}

	r := recorder.Start(t, engine.Dial, "127.0.0.1:2181", "127.0.0.1:2182", "127.0.0.1:2183")
	s.run("docker compose restart " + leader())
	r.Check("three servers, restart of the leader")

	s.run("docker compose kill " + leader())
	r.Check("three servers, SIGKILL of the leader")
	s.run("docker compose up -d --wait")

	s.replaces(func() { s.follow(steps[last:]) })
	r.Check("three servers, replacement of each container")

	s.run("docker compose down; docker compose up -d --wait")
	r.Check("three servers, down and up")
}

func TestSingleServers(t *testing.T) {
	for name, heading := range map[string]string{"bitnami": "## Bitnami's image and chart", "confluent": "## Confluent's image"} {
		t.Run(name, func(t *testing.T) {
			s := newShell(t)
			s.write("compose.yaml", manual.Steps(t, page, heading)[0].Text)
			s.run("docker compose up -d --wait")
			r := recorder.Start(t, engine.Dial, "127.0.0.1:2181")
			s.run("docker compose restart")
			r.Check(name + ", restart")
			s.replaces(func() { s.run("docker compose up -d --wait --force-recreate") })
			r.Check(name + ", replacement")
		})
	}
}

// replaces checks that none of the containers survives an operation.
func (s *shell) replaces(operation func()) {
	s.t.Helper()
	before := s.run("docker ps -q")
	operation()
	for id := range strings.FieldsSeq(s.run("docker ps -q")) {
		if strings.Contains(before, id) {
			s.t.Errorf("container %s was not replaced", id)
		}
	}
}

// TestImport starts from the volumes of ZooKeeper's image, with the recorded data of a real ZooKeeper.
func TestImport(t *testing.T) {
	s := newShell(t)
	data, err := zip.OpenReader(root + "/e2e/migrate/testdata/3.9.5.zip")
	if err != nil {
		t.Fatal(err)
	}
	defer data.Close()
	if err := os.CopyFS(s.dir+"/old", data); err != nil {
		t.Fatal(err)
	}
	s.run(`docker run --rm -v $PWD/old/server.1/version-2:/old:ro -v old-data:/data -v old-datalog:/datalog $IMAGE bash -ec \
		'mkdir /data{,log}/version-2; cp /old/snapshot.* /data/version-2; cp /old/log.* /datalog/version-2'`)
	s.fails(2, "contains ZooKeeper data (version-2); import it with", "docker run --rm -v old-data:/data $IMAGE")
	s.follow(manual.Steps(t, page, "## Import ZooKeeper's data"))
	s.until("docker exec zoo gopherwood stat /deep/down/down")
}

package docker

import (
	"cmp"
	"fmt"
	"testing"
)

// TestHealthChecks: each image starts on a read-only root with the variables of an ordinary Compose file, and passes
// the health checks that such files have.
func TestHealthChecks(t *testing.T) {
	common := []string{
		"nc -z localhost 2181", "nc -vz zoo1 2181", "echo srvr | nc zoo1 2181 | grep Mode",
		"echo ruok | timeout 2 nc -w 2 -q 1 localhost 2181 | grep imok",
		"exec 3<>/dev/tcp/localhost/2181 && echo ruok >&3 && grep imok <&3",
		"curl -s -m 2 http://localhost:8080/commands/ruok | grep error | grep null",
		"curl -I -f --max-time 5 http://localhost:8080/commands/ruok",
		"wget -q -O - http://localhost:8080/commands/ruok | grep ruok",
		// A restore needs a temporary file.
		`url=http://localhost:8080/commands; auth='Authorization: digest root:x'
		curl -sf -H "$auth" $url/snapshot?streaming=true -o /dev/shm/s && curl -sf -H "$auth" --data-binary @/dev/shm/s $url/restore`,
	}
	for _, tt := range []struct {
		suffix, options string
		checks          []string
	}{
		{"", "-e ZOOKEEPER_CLIENT_PORT=2181 -e ALLOW_ANONYMOUS_LOGIN=yes", []string{"zkServer.sh status", "./bin/zkServer.sh status"}},
		{"-bitnami", "-v data:/bitnami -e ALLOW_EMPTY_PASSWORD=yes -e ZOO_MY_ID=1 -e ZOO_4LW_COMMANDS_WHITELIST=srvr,ruok",
			[]string{"/opt/bitnami/scripts/zookeeper/healthcheck.sh", "zkServer.sh status", "zkCli.sh ls /"}},
		{"-confluent", "-e ZOOKEEPER_CLIENT_PORT=2181 -e 'KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=*'",
			[]string{"cub zk-ready localhost:2181 30", "zookeeper-shell zoo1:2181 ls /", "/usr/bin/zookeeper-shell localhost:2181 <<<'ls /'"}},
	} {
		t.Run(cmp.Or(tt.suffix, "-official")[1:], func(t *testing.T) {
			s := newShell(t)
			s.run(fmt.Sprintf("docker run -d --name zoo -h zoo1 --read-only %s $IMAGE%s", tt.options, tt.suffix))
			s.until("docker exec zoo gopherwood create /first write")
			for _, check := range append(tt.checks, common...) {
				s.write("check", check)
				s.run(`docker exec zoo sh -c "$(cat check)"`)
			}
		})
	}
}

// TestMountedConfig: a mounted zoo.cfg wins over variables, unless they restrict access.
func TestMountedConfig(t *testing.T) {
	s := newShell(t)
	s.write("zoo.cfg", "dataDir=/data\nclientPort=3181\n")
	const mounted = " --read-only -v $PWD/zoo.cfg:/conf/zoo.cfg:ro $IMAGE"
	s.run("docker run -d --name zoo -e ZOO_TICK_TIME=never -e ZOO_ADMINSERVER_ENABLED=false -e ZOO_4LW_COMMANDS_WHITELIST=ruok" + mounted)
	s.until("docker exec zoo zkServer.sh status")
	s.wantPorts("zoo", "3181")
	s.want("not in the whitelist", "docker exec zoo sh -c 'echo envi | nc localhost 3181'")
	s.fails(2, "ZOO_ENABLE_AUTH restricts access", "docker run --rm -e ZOO_ENABLE_AUTH=yes"+mounted)
}

// TestMistakes: a container that is started wrongly says what to do.
func TestMistakes(t *testing.T) {
	s := newShell(t)
	s.run("mkdir roots")
	for options, says := range map[string]string{
		"-e ZOO_TICK_TIME=2s $IMAGE":                  "ZOO_TICK_TIME: tickTime=2s is not a number in milliseconds",
		"-v data:/data:ro $IMAGE":                     "/data is read-only; mount a volume there that can be written to",
		"--user 5000:5000 $IMAGE":                     "user 5000 may not write to /conf. It belongs to user 1000",
		"--user 1000:1000 -v $PWD/roots:/data $IMAGE": "user 1000 may not write to /data. It belongs to user 0",
		"-e ALLOW_ANONYMOUS_LOGIN=no $IMAGE-bitnami":  "allow that with ALLOW_ANONYMOUS_LOGIN=yes",
	} {
		s.fails(2, says, "timeout 30 docker run --rm "+options)
	}
	s.fails(1, "for a Gopherwood command, run: gopherwood status", "docker run --rm $IMAGE status")
}

func TestConfluentEnsemble(t *testing.T) {
	s := newShell(t)
	s.compose("confluent.yaml")
	s.run("docker compose up -d")
	s.until("docker compose exec zk1 cub zk-ready zk1:12181,zk2:22181,zk3:32181 30")
	s.until("docker compose exec zk1 zookeeper-shell localhost:12181 create /first write")
	s.until("docker compose exec zk3 zookeeper-shell localhost:32181 get /first | grep write")
}

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestHealthChecks: each image starts on a read-only root with the variables of an ordinary compose file, and passes
// the health checks that such files have.
func TestHealthChecks(t *testing.T) {
	common := []string{
		"nc -z localhost 2181", "nc -vz zoo1 2181", "echo srvr | nc zoo1 2181 | grep Mode", "echo ruok | nc -w 2 localhost 2181 | grep imok",
		"exec 3<>/dev/tcp/localhost/2181 && echo ruok >&3 && grep imok <&3",
		"curl -s -m 2 http://localhost:8080/commands/ruok | grep error | grep null", "curl -I -f --max-time 5 http://localhost:8080/commands/ruok",
		"wget -q -O - http://localhost:8080/commands/ruok | grep ruok",
	}
	for _, tt := range []struct {
		suffix, data string
		env, checks  []string
	}{
		{"", "/data", []string{"ZOOKEEPER_CLIENT_PORT=2181", "ALLOW_ANONYMOUS_LOGIN=yes"}, []string{"zkServer.sh status", "./bin/zkServer.sh status"}},
		{"-bitnami", "/bitnami/zookeeper", []string{"ALLOW_EMPTY_PASSWORD=yes", "ZOO_MY_ID=1", "ZOO_4LW_COMMANDS_WHITELIST=srvr,ruok"},
			[]string{"/opt/bitnami/scripts/zookeeper/healthcheck.sh", "zkServer.sh status", "zkCli.sh ls /"}},
		{"-confluent", "/var/lib/zookeeper/data", []string{"ZOOKEEPER_CLIENT_PORT=2181", "ZOOKEEPER_TICK_TIME=2000", "KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=*"},
			[]string{"cub zk-ready localhost:2181 30", "zookeeper-shell zoo1:2181 ls /", "/usr/bin/zookeeper-shell localhost:2181 <<<'ls /'"}},
	} {
		t.Run("image"+tt.suffix, func(t *testing.T) {
			owner := map[bool]int{false: 1000, true: 1001}[tt.suffix == "-bitnami"]
			l := newLAN(t, "zoo1")
			b := start(t, unpack(t, tt.suffix), &box{readOnly: true, env: tt.env, network: l.space("zoo1"),
				volumes: map[string]string{tt.data: volume(t, owner, 0), "/etc/hosts": l.hosts(t, "") + ":ro"}})
			b.until("gopherwood", "create", "/first", "write")
			for _, check := range append(tt.checks, common...) {
				b.want("", "sh", "-c", check)
			}
			b.want(" 200", "sh", "-c", `url=http://localhost:8080/commands; auth='Authorization: digest root:x'
				curl -sf -H "$auth" $url/snapshot?streaming=true -o /dev/shm/s && curl -s -w ' %{http_code}' -H "$auth" --data-binary @/dev/shm/s $url/restore`)
			b.stop()
		})
	}
}

// TestConfluentThree: an ensemble as Confluent's examples set it up, each server with ports of its own.
func TestConfluentThree(t *testing.T) {
	u, l := unpack(t, "-confluent"), newLAN(t, "zk1", "zk2", "zk3")
	var all []*box
	for id := 1; id <= 3; id++ {
		host := fmt.Sprintf("zk%d", id)
		all = append(all, start(t, u, &box{host: host, network: l.space(host), volumes: map[string]string{"/etc/hosts": l.hosts(t, "") + ":ro"}, env: []string{
			fmt.Sprintf("ZOOKEEPER_SERVER_ID=%d", id), fmt.Sprintf("ZOOKEEPER_CLIENT_PORT=%d2181", id), "ZOOKEEPER_INIT_LIMIT=5", "ZOOKEEPER_SYNC_LIMIT=2",
			"ZOOKEEPER_SERVERS=zk1:12888:13888;zk2:22888:23888;zk3:32888:33888",
		}}))
	}
	all[0].until("cub", "zk-ready", "zk1:12181,zk2:22181,zk3:32181", "30")
	all[0].until("zookeeper-shell", "localhost:12181", "create", "/first", "write")
	all[2].until("zookeeper-shell", "localhost:32181", "get", "/first")
}

// TestRestrictedListeners: the sockets that are open obey the variables, whichever image they belong to.
func TestRestrictedListeners(t *testing.T) {
	for suffix, env := range map[string]string{
		"":           "ZOOKEEPER_CLIENT_PORT_ADDRESS=127.0.0.2 ZOO_ENABLE_ADMIN_SERVER=no",
		"-bitnami":   "ZOO_CFG_clientPortAddress=127.0.0.2 ZOO_ADMINSERVER_ENABLED=false",
		"-confluent": "ZOOKEEPER_CLIENT_PORT_ADDRESS=127.0.0.2 ZOOKEEPER_ADMIN_ENABLE_SERVER=false",
	} {
		b := start(t, unpack(t, suffix), &box{env: strings.Fields(env)})
		b.until("gopherwood", "create", "/first", "--server", "127.0.0.2:2181")
		for _, port := range []string{"2181", "8080"} {
			if _, err := b.exec("nc", "-z", "127.0.0.1", port); err == nil {
				t.Errorf("%s: 127.0.0.1:%s is open", env, port)
			}
		}
		if suffix != "-confluent" {
			b.want("Mode: standalone\n", "zkServer.sh", "status")
		}
		b.stop()
	}
}

// TestConfluentSecurePortAlone: without ZOOKEEPER_CLIENT_PORT there is no plaintext port.
func TestConfluentSecurePortAlone(t *testing.T) {
	secrets := volume(t, 1000, 1000)
	pem := filepath.Join(secrets, "zoo.pem")
	out, err := exec.Command("sh", "-c", `openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -addext subjectAltName=DNS:localhost -keyout - >"$0"`, pem).CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	tls := "zookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location=/etc/zookeeper/secrets/zoo.pem\n"
	if err := os.WriteFile(filepath.Join(secrets, "tls"), []byte(tls), 0o644); err != nil {
		t.Fatal(err)
	}
	b := start(t, unpack(t, "-confluent"), &box{volumes: map[string]string{"/etc/zookeeper/secrets": secrets}, env: []string{
		"ZOOKEEPER_SECURE_CLIENT_PORT=2182", "ZOOKEEPER_SSL_KEYSTORE_LOCATION=/etc/zookeeper/secrets/zoo.pem", "ZOOKEEPER_SSL_CLIENT_AUTH=none",
		"ZOOKEEPER_SERVER_ID=1", "ZOOKEEPER_SERVERS=0.0.0.0:2888:3888",
	}})
	b.until("zookeeper-shell", "localhost:2182", "-zk-tls-config-file", "/etc/zookeeper/secrets/tls", "ls", "/")
	if _, err := b.exec("nc", "-z", "localhost", "2181"); err == nil {
		t.Error("port 2181 is open")
	}
}

// TestBitnamiUsersOnReadOnlyRoot: the server and the shell both find the generated file of users.
func TestBitnamiUsersOnReadOnlyRoot(t *testing.T) {
	b := start(t, unpack(t, "-bitnami"), &box{readOnly: true, volumes: map[string]string{"/bitnami": volume(t, 1001, 0)},
		env: strings.Fields("ZOO_ENABLE_AUTH=yes ZOO_SERVER_USERS=app ZOO_SERVER_PASSWORDS=sesame ZOO_CLIENT_USER=app ZOO_CLIENT_PASSWORD=sesame")})
	b.until("sh", "-c", "zkCli.sh getAcl / | grep sasl")
	b.want("", "zkCli.sh", "create", "/first")
}

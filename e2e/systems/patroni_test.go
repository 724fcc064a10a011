package systems

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
)

// patroni is three PostgreSQL servers, one of which is the primary for as long as it holds a lock in ZooKeeper.
type patroni struct {
	b       *stage
	servers map[string]*program
	ports   map[string]string
	load    *program
}

// patroniNodes have to outlive the servers that they are on.
var patroniNodes = []string{"/service/demo/leader"}

func (p *patroni) primary() string { return p.b.get("/service/demo/leader") }

func startPatroni(b *stage) *patroni {
	return startPatroniOn(b, func(string) string { return "127.0.0.1" })
}

// startPatroniOn has each server advertise a host of its own, which has to lead to 127.0.0.0/8.
func startPatroniOn(b *stage, host func(name string) string) *patroni {
	t, p := b.T, &patroni{b: b, servers: map[string]*program{}, ports: map[string]string{}}
	postgres, err := filepath.Glob("/usr/lib/postgresql/*/bin/postgres")
	if err != nil || len(postgres) == 0 {
		t.Fatal("there is no PostgreSQL: run `make systems`")
	}
	become := ordinaryUser(t, b.dir)
	python := b.cached("patroni") + "/bin/"
	try := exec.Command(python+"patroni", "--version")
	try.Dir, try.SysProcAttr = b.dir, &syscall.SysProcAttr{Credential: become}
	if out, err := try.CombinedOutput(); err != nil {
		t.Fatalf("Patroni does not start: %v: %s\nPostgreSQL refuses to run for root, so this test runs it for the user postgres, who must be able to enter the folder of this repository", err, out)
	}
	connection := "hosts: ['" + strings.ReplaceAll(b.servers.Connect(), ",", "', '") + "']"
	timeouts := "ttl: 20, loop_wait: 2, retry_timeout: 5"
	if b.keys != nil {
		connection += fmt.Sprintf(", use_ssl: true, cacert: '%s', cert: '%s', key: '%[2]s'", b.keys.ca, b.keys.own)
		timeouts = "ttl: 30, loop_wait: 10, retry_timeout: 10"
	}
	var ports []string
	for _, name := range []string{"a", "b", "c"} {
		_, port := freeAddr(t)
		api, _ := freeAddr(t)
		ports = append(ports, port)
		p.ports[name] = port
		config := b.write(name+".yml", fmt.Sprintf(`
scope: demo
name: %[1]s
restapi: {listen: '%[2]s', connect_address: '%[2]s'}
zookeeper: {%[3]s}
bootstrap:
  dcs: {%[9]s, synchronous_mode: true, postgresql: {parameters: {shared_buffers: 16MB}}}
  initdb: [{encoding: UTF8}]
postgresql:
  listen: '%[8]s:%[4]s'
  connect_address: '%[7]s:%[4]s'
  data_dir: '%[5]s/%[1]s'
  bin_dir: '%[6]s'
  pgpass: '%[5]s/%[1]s.pass'
  authentication: {superuser: {username: postgres, password: secret}, replication: {username: replicator, password: secret}}
  pg_hba: [host all all 127.0.0.0/8 md5, host replication replicator 127.0.0.0/8 md5, local all all trust]
  parameters: {unix_socket_directories: '%[5]s'}
`, name, api, connection, port, b.dir, filepath.Dir(postgres[len(postgres)-1]), host(name),
			strings.Join(slices.Compact([]string{"127.0.0.1", host(name)}), ","), timeouts))
		t.Cleanup(func() { killPostgres(b.dir, name) })
		cmd := exec.Command(python+"patroni", config)
		cmd.Dir, cmd.SysProcAttr = b.dir, &syscall.SysProcAttr{Credential: become}
		p.servers[name] = b.run("patroni-"+name, cmd)
	}
	b.until("a primary with a synchronous standby", func() bool {
		return p.primary() != "" && strings.Contains(b.get("/service/demo/sync"), `"sync_standby":"`)
	})
	p.load = b.load(exec.Command(python+"python", append([]string{"patroni/load.py"}, ports...)...))
	return p
}

// finish has the primary die, and looks whether all that was acknowledged is there.
func (p *patroni) finish() {
	first := p.primary()
	p.servers[first].kill()
	killPostgres(p.b.dir, first)
	p.b.until("another primary", func() bool { return p.primary() != "" && p.primary() != first })
	p.load.finish()
}

func TestPatroni(t *testing.T) {
	b := newStage(t)
	p := startPatroni(b)
	b.disturb(patroniNodes...)
	p.finish()
}

// TestPatroniByName: who asks any server for the primary finds it, also after a fail-over.
func TestPatroniByName(t *testing.T) {
	need(t)
	port, err := socktest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	b := stageOn(t, ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Args: []string{"--dns-address", "127.0.0.{id}", "--dns-port", strconv.Itoa(port)}}))
	p := startPatroni(b)
	found := func() bool {
		for i := range b.servers.Servers {
			resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, network, fmt.Sprintf("127.0.0.%d:%d", i+1, port))
			}}
			_, at, err := resolver.LookupSRV(t.Context(), "", "", "primary.demo.gopherwood.")
			if err != nil || len(at) != 1 || strconv.Itoa(int(at[0].Port)) != p.ports[p.primary()] {
				return false
			}
		}
		return true
	}
	b.until("the primary has its name", found)
	p.finish()
	began := time.Now()
	b.until("the next one has it", found)
	t.Logf("FIGURE every server names the new primary %v after it leads", time.Since(began).Round(time.Millisecond))
}

// killPostgres ends a PostgreSQL server, which outlives the Patroni that started it. Its other processes end when they notice.
func killPostgres(dir, name string) {
	file := filepath.Join(dir, name, "postmaster.pid")
	line, _ := os.ReadFile(file) // there is none if it is not running
	first, _, _ := strings.Cut(string(line), "\n")
	pid, err := strconv.Atoi(first)
	if err != nil {
		return
	}
	_ = syscall.Kill(pid, syscall.SIGKILL)
	_ = os.Remove(file) // the number may be somebody else's soon
	time.Sleep(time.Second)
}

// ordinaryUser is who runs PostgreSQL, which refuses to run for root. dir becomes its own.
func ordinaryUser(t *testing.T, dir string) *syscall.Credential {
	t.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	u, err := user.Lookup("postgres")
	if err != nil {
		t.Fatal(err)
	}
	uid, _ := strconv.Atoi(u.Uid)
	gid, _ := strconv.Atoi(u.Gid)
	if err := os.Chown(dir, uid, gid); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(filepath.Dir(dir), 0o755); err != nil {
		t.Fatal(err)
	}
	return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}
}

package systems

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/testenv"
)

// isolated is set in the copy of the test that runs in namespaces of its own.
const isolated = "GOPHERWOOD_E2E_ISOLATED"

// hostsFile has the machine's own name, and one for each server of a system. It has no name of the zone gopherwood.
const hostsFile = `127.0.0.1 localhost
192.0.2.1 machine
192.0.2.11 kafka1
192.0.2.12 kafka2
127.0.0.21 pg-a
127.0.0.22 pg-b
127.0.0.23 pg-c
`

// TestFoundByName has real programs register with their default settings, and finds them with getaddrinfo through dnsmasq.
// Then the ensemble's leader, Kafka's controller and Patroni's primary are killed.
func TestFoundByName(t *testing.T) {
	need(t)
	if os.Getenv(isolated) == "" {
		isolate(t)
		return
	}
	b := stageOn(t, ensemble.Start(t, ensemble.Options{Servers: 3, TickMs: 2000, Args: []string{"--dns-address", "127.0.0.{id}", "--dns-port", "8600"}}))
	b.run("dnsmasq", exec.Command("/usr/sbin/dnsmasq", "--no-daemon", "--no-resolv", "--no-hosts", "--conf-file=/dev/null", "--listen-address=127.0.0.1", "--bind-interfaces",
		"--server=/gopherwood/127.0.0.1#8600", "--server=/gopherwood/127.0.0.2#8600", "--server=/gopherwood/127.0.0.3#8600"))
	connect := b.servers.Connect()

	k := &kafka{b: b, brokers: map[string]*program{}}
	for _, id := range []string{"1", "2"} {
		config := b.write(id+".properties", fmt.Sprintf("broker.id=%s\nlisteners=PLAINTEXT://:909%[1]s\nlog.dirs=%s/%[1]s\nzookeeper.connect=%[3]s\n", id, b.dir, connect))
		java := b.java("kafka", "kafka.Kafka", config)
		k.brokers[id] = b.run("broker"+id, exec.Command("unshare", append([]string{"--uts", "sh", "-c", `hostname "$0" && exec "$@"`, "kafka" + id}, java.Args...)...))
	}
	if err := os.Mkdir(filepath.Join(b.dir, "solr"), 0o755); err != nil {
		t.Fatal(err)
	}
	b.write("solr/solr.xml", strings.Replace(solrHome, "127.0.0.1", "", 1))
	b.run("solr", b.java("solr", "Node", filepath.Join(b.dir, "solr"), "8983", connect))
	b.run("spring", b.java("spring", "App", "--spring.application.name=Orders", "--spring.cloud.zookeeper.connect-string="+connect))
	classPath, err := ensemble.ClassPath()
	if err != nil {
		t.Fatal(err)
	}
	b.run("curator", exec.Command("java", "-Xmx128m", "-cp", classPath, "Register", connect, "billing", "", "80"))
	p := startPatroniOn(b, func(name string) string { return "pg-" + name })

	controller := func() string {
		_, rest, _ := strings.Cut(b.get("/controller"), `"brokerid":`)
		id, _, _ := strings.Cut(rest, ",")
		return id
	}
	primaries := map[string]string{"a": "127.0.0.21", "b": "127.0.0.22", "c": "127.0.0.23"}
	foundAll := func(brokers ...string) {
		t.Helper()
		b.resolves("kafka", func() []string { return brokers })
		b.resolves("controller.kafka", func() []string { return []string{"192.0.2.1" + controller()} })
		b.resolves("primary.demo", func() []string { return []string{primaries[p.primary()]} })
		for _, name := range []string{"solr", "orders", "billing"} {
			b.resolves(name, nil)
		}
	}
	foundAll("192.0.2.11", "192.0.2.12")

	leader, err := b.servers.Leader()
	if err != nil {
		t.Fatal(err)
	}
	leader.Kill()
	b.until("a new leader", func() bool { return controller() != "" && p.primary() != "" })
	killed := controller()
	k.brokers[killed].kill()
	p.finish()
	foundAll(map[string]string{"1": "192.0.2.12", "2": "192.0.2.11"}[killed])
}

// resolves waits until getaddrinfo has exactly the wanted addresses for a service; with nil, one of this machine's.
func (b *stage) resolves(service string, want func() []string) {
	b.Helper()
	b.until("getaddrinfo finds "+service, func() bool {
		out, _ := exec.Command("getent", "ahostsv4", service+".gopherwood").Output()
		var got []string
		for line := range strings.Lines(string(out)) {
			got = append(got, strings.Fields(line)[0])
		}
		slices.Sort(got)
		if got = slices.Compact(got); want == nil {
			return len(got) == 1 && strings.HasPrefix(got[0], "192.0.2.")
		}
		return slices.Equal(got, want())
	})
}

// isolate runs the test again with a network, a host name and a resolver configuration of its own.
func isolate(t *testing.T) {
	if os.Geteuid() != 0 {
		testenv.Missing(t, "root, for namespaces with a second user")
	}
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	files := &stage{T: t, dir: t.TempDir()}
	script := fmt.Sprintf(`hostname machine; mount --bind %q /etc/hosts; mount --bind %q /etc/resolv.conf
ip link set lo up; ip link add eth0 up type veth peer name eth1; ip link set eth1 up
for host in 1 11 12; do ip address add 192.0.2.$host/24 dev eth0; done
sysctl -qw net.ipv6.conf.all.disable_ipv6=1 || true
exec "$@"`, files.write("hosts", hostsFile), files.write("resolv.conf", "nameserver 127.0.0.1\n"))
	cmd := exec.Command("unshare", "--net", "--mount", "--uts", "sh", "-ec", script, "sh", os.Args[0], "-test.v", "-test.timeout=10m", "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), isolated+"=1", "GOPHERWOOD_E2E_BINARY="+binary)
	ensemble.EndWithParent(cmd)
	out, err := cmd.CombinedOutput()
	t.Logf("%s", out)
	if err != nil {
		t.Fatal(err)
	}
}

package names

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/poll"
)

// rig is a server that answers DNS, a service that has registered with Curator and kazoo, and what it is to be asked by.
type rig struct {
	*testing.T
	zk      string
	admin   string // host:port
	dns     string // port
	backend string // port of the service, which says "here"
	web     http.Handler
}

func need(t *testing.T, variable, how string) {
	t.Helper()
	if os.Getenv(variable) == "" {
		t.Skip("runs with `make " + how + "` (" + variable + "=1)")
	}
}

func newRig(t *testing.T) *rig {
	t.Helper()
	port := freePort(t)
	e := ensemble.Start(t, ensemble.Options{Args: []string{
		"--dns-port", port, "--dns-address", "127.0.0.1", "--dns-zone", "gopherwood,consul", "--names", "/services,/serversets=sets,/nerve=nerve",
	}})
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "here") }))
	t.Cleanup(web.Close)
	_, backend, _ := net.SplitHostPort(web.Listener.Addr().String()) // it has one
	return &rig{t, e.Connect(), strings.TrimPrefix(e.Servers[0].AdminURL(), "http://"), port, backend, web.Config.Handler}
}

func freePort(t *testing.T) string {
	t.Helper()
	port, err := socktest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	return strconv.Itoa(port)
}

// start runs a program until the test ends, or its input does.
func (r *rig) start(name string, args ...string) (out *bufio.Scanner, in io.Closer) {
	r.Helper()
	c := exec.Command(name, args...)
	var errs strings.Builder
	c.Stderr = &errs
	stdin, err := c.StdinPipe()
	stdout, failed := c.StdoutPipe()
	if err = errors.Join(err, failed); err != nil {
		r.Fatal(err)
	}
	ensemble.EndWithParent(c)
	c.WaitDelay = time.Second // its own children may have its output open
	if err := c.Start(); err != nil {
		r.Fatal(err)
	}
	r.Cleanup(func() {
		_ = c.Process.Kill() // it may have ended
		_ = c.Wait()
		if r.Failed() {
			r.Logf("%s: %.3000s", name, errs.String())
		}
	})
	return bufio.NewScanner(stdout), stdin
}

// cache is a folder of what "make names" has fetched.
func (r *rig) cache(name string) string {
	r.Helper()
	cache, err := ensemble.Cache()
	if err != nil {
		r.Fatal(err)
	}
	return filepath.Join(cache, name)
}

// register has Curator and kazoo register the backend.
func (r *rig) register() (curator io.Closer) {
	r.Helper()
	cache, err := ensemble.Cache()
	classPath, failed := ensemble.ClassPath()
	if err = errors.Join(err, failed); err != nil {
		r.Fatal(err)
	}
	java, curator := r.start("java", "-Xmx128m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "Register", r.zk, "billing", "127.0.0.1", r.backend)
	python, _ := r.start(filepath.Join(cache, "venv", "bin", "python"), "clients/register.py", r.zk, "127.0.0.1", r.backend)
	for _, out := range []*bufio.Scanner{java, python} {
		for out.Scan() && out.Text() != "ready" {
		}
		if out.Text() != "ready" {
			r.Fatal("it has not registered")
		}
	}
	return curator
}

// many adds instances of the service at other addresses, more than an answer over UDP has room for.
func (r *rig) many() {
	r.Helper()
	c, err := client.Connect(r.Context(), r.zk, client.Options{})
	if err != nil {
		r.Fatal(err)
	}
	defer c.Close()
	for i := range 40 {
		address := fmt.Sprintf("127.0.1.%d", i+1)
		l, err := net.Listen("tcp", net.JoinHostPort(address, r.backend))
		if err != nil {
			r.Fatal(err)
		}
		web := httptest.NewUnstartedServer(r.web)
		_ = web.Listener.Close() // the one that it chose
		web.Listener = l
		web.Start()
		r.Cleanup(web.Close)
		record := fmt.Sprintf(`{"address":%q,"port":%s}`, address, r.backend)
		if _, err := c.Create(r.Context(), fmt.Sprintf("/services/billing/x%d", i), []byte(record), client.CreateOptions{}); err != nil {
			r.Fatal(err)
		}
	}
}

// until waits for something.
func (r *rig) until(what string, f func() (string, bool)) {
	r.Helper()
	if err := (poll.Options{Timeout: 20 * time.Second}).Wait(what, func() error {
		state, ok := f()
		return poll.Expect(ok, "%s", state)
	}); err != nil {
		r.Error(err)
	}
}

// lookUp asks a DNS server with Go's own resolver.
func lookUp(port, name string) (addrs []string, err error) {
	resolver := net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, "127.0.0.1:"+port)
	}}
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
	defer cancel()
	return resolver.LookupHost(ctx, name)
}

func (r *rig) resolves(port, name string, instances int) {
	r.Helper()
	r.until(name, func() (string, bool) {
		addrs, err := lookUp(port, name)
		return fmt.Sprint(addrs, err), len(addrs) == instances && slices.Contains(addrs, "127.0.0.1")
	})
}

// TestRegistered: what Curator and kazoo have registered is found, and gone when they are; and what we register Curator finds.
func TestRegistered(t *testing.T) {
	need(t, "GOPHERWOOD_E2E", "e2e")
	r := newRig(t)
	curator := r.register()
	for _, name := range []string{"billing.gopherwood.", "any.billing.gopherwood.", "billing.service.consul.", "web.sets.gopherwood.", "web.nerve.gopherwood."} {
		r.resolves(r.dns, name, 1)
	}
	binary, err := ensemble.Binary(ensemble.Gopherwood)
	if err != nil {
		t.Fatal(err)
	}
	r.start(binary, "register", "ours", "127.0.0.1:"+r.backend, "--tag", "v2", "--server", r.zk, "--check", "/")
	r.resolves(r.dns, "v2.ours.gopherwood.", 1)
	classPath, _ := ensemble.ClassPath() // it was there before
	java, _ := r.start("java", "-Xmx128m", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=off", "-cp", classPath, "Register", r.zk, "ours", "192.0.2.1", "1")
	var found []string
	for java.Scan() && java.Text() != "ready" {
		found = append(found, java.Text())
	}
	if want := "found http://127.0.0.1:" + r.backend; !strings.Contains(strings.Join(found, "\n"), want) {
		t.Errorf("Curator finds %q, want %q", found, want)
	}
	if err := curator.Close(); err != nil {
		t.Fatal(err)
	}
	r.until("it is gone", func() (string, bool) {
		addrs, err := lookUp(r.dns, "billing.gopherwood.")
		var e *net.DNSError
		return fmt.Sprint(addrs, err), errors.As(err, &e) && e.IsNotFound
	})
}

// page is what docs/guides/service-discovery.md says for a program, with this test's ports.
func (r *rig) page(language string) string {
	r.Helper()
	text, err := os.ReadFile("../../docs/guides/service-discovery.md")
	if err != nil {
		r.Fatal(err)
	}
	m := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindSubmatch(text)
	if m == nil {
		r.Fatalf("docs/guides/service-discovery.md has nothing for %s", language)
	}
	return strings.NewReplacer("8600", r.dns, "127.0.0.1:8080", r.admin, ":8080", ":"+r.backend).Replace(string(m[1]))
}

// file is one with a program's settings.
func (r *rig) file(name, text string) string {
	r.Helper()
	name = filepath.Join(r.TempDir(), name)
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		r.Fatal(err)
	}
	return name
}

func get(url string) (string, error) {
	answer, err := http.Get(url)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	b, err := io.ReadAll(answer.Body)
	return string(b), err
}

// serves wants a balancer to lead to the backend.
func (r *rig) serves(port string) {
	r.Helper()
	r.until("the balancer leads to the service", func() (string, bool) {
		text, err := get("http://127.0.0.1:" + port)
		return fmt.Sprint(text, err), text == "here"
	})
}

// TestPrograms sets up each program as the page says, and has it find the service.
func TestPrograms(t *testing.T) {
	need(t, "GOPHERWOOD_NAMES", "names")
	r := newRig(t)
	r.register()
	r.many()
	for name, test := range map[string]func(*rig){
		"dig": func(r *rig) {
			out, err := exec.Command("dig", "@127.0.0.1", "-p", r.dns, "+short", "_billing._tcp.gopherwood", "SRV").CombinedOutput()
			if want := "1 1 " + r.backend + " 7f000001.addr.gopherwood.\n"; err != nil || !strings.Contains(string(out), want) || strings.Count(string(out), "\n") != 41 {
				r.Errorf("%s%v, want 41 lines and %s among them", out, err, want)
			}
		},
		"dnsmasq": func(r *rig) {
			port := freePort(r.T)
			r.start("dnsmasq", "--no-daemon", "--no-resolv", "--no-hosts", "--port="+port, "--listen-address=127.0.0.1", "--bind-interfaces", "--pid-file=", "--conf-file="+r.file("dnsmasq.conf", r.page("dnsmasq")))
			r.resolves(port, "billing.gopherwood.", 41)
		},
		"unbound": func(r *rig) {
			port := freePort(r.T)
			r.start("unbound", "-d", "-c", r.file("unbound.conf", fmt.Sprintf("server:\n interface: 127.0.0.1\n port: %s\n username: \"\"\n chroot: \"\"\n pidfile: \"\"\n use-syslog: no\n%s", port, r.page("unbound"))))
			r.resolves(port, "billing.gopherwood.", 41)
		},
		"coredns": func(r *rig) {
			port := freePort(r.T)
			r.start(filepath.Join(r.cache("names"), "bin", "coredns"), "-dns.port", port, "-conf", r.file("Corefile", r.page("coredns")))
			r.resolves(port, "billing.gopherwood.", 41)
		},
		"haproxy": func(r *rig) {
			port := freePort(r.T)
			r.start("haproxy", "-db", "-f", r.file("haproxy.cfg", fmt.Sprintf("defaults\n mode http\n timeout connect 1s\n timeout client 5s\n timeout server 5s\nfrontend f\n bind 127.0.0.1:%s\n default_backend billing\n%s", port, r.page("haproxy"))))
			r.serves(port)
		},
		"nginx": func(r *rig) {
			port, dir := freePort(r.T), r.TempDir()
			page := strings.Replace(r.page("nginx"), "8000", port, 1)
			r.start("nginx", "-p", dir, "-c", r.file("nginx.conf", fmt.Sprintf("daemon off; master_process off; error_log stderr; pid %s/pid; events {}\nhttp { access_log off;\n%s}", dir, page)))
			r.serves(port)
		},
		"envoy": func(r *rig) {
			port := freePort(r.T)
			host, admin, _ := net.SplitHostPort(r.admin) // it has both
			cluster := strings.TrimSuffix("    - "+strings.ReplaceAll(r.page("envoy"), "\n", "\n      "), "      ")
			r.start(filepath.Join(r.cache("names"), "bin", "envoy"), "--disable-hot-restart", "-l", "warn", "-c", r.file("envoy.yaml", fmt.Sprintf(`
node: {id: test, cluster: test}
static_resources:
  clusters:
%s
    - name: gopherwood
      type: STATIC
      load_assignment: {cluster_name: gopherwood, endpoints: [{lb_endpoints: [{endpoint: {address: {socket_address: {address: %s, port_value: %s}}}}]}]}
  listeners:
    - address: {socket_address: {address: 127.0.0.1, port_value: %s}}
      filter_chains:
        - filters:
            - name: envoy.filters.network.tcp_proxy
              typed_config: {"@type": type.googleapis.com/envoy.extensions.filters.network.tcp_proxy.v3.TcpProxy, stat_prefix: t, cluster: billing}
`, cluster, host, admin, port)))
			r.serves(port)
		},
		"prometheus": func(r *rig) {
			port := freePort(r.T)
			own := fmt.Sprintf("  - job_name: sets\n    serverset_sd_configs: [{servers: ['%s'], paths: [/serversets/web]}]\n  - job_name: nerve\n    nerve_sd_configs: [{servers: ['%s'], paths: [/nerve/web/services]}]\n", r.zk, r.zk)
			r.start("prometheus", "--config.file="+r.file("prometheus.yml", r.page("prometheus")+own), "--web.listen-address=127.0.0.1:"+port, "--storage.tsdb.path="+r.TempDir())
			r.until("all jobs have their target", func() (string, bool) {
				text, err := get("http://127.0.0.1:" + port + "/api/v1/targets?state=active")
				n := 0
				for _, job := range []string{"services", "sets", "nerve"} {
					if strings.Contains(text, `"scrapePool":"`+job+`"`) {
						n++
					}
				}
				return fmt.Sprint(text, err), n == 3 && strings.Contains(text, "127.0.0.1:"+r.backend)
			})
		},
	} {
		t.Run(name, func(t *testing.T) {
			own := *r
			own.T = t
			test(&own)
		})
	}
}

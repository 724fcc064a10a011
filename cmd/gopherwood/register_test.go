package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func TestRegister(t *testing.T) {
	s := clitest.FakeServer(t)
	var well atomic.Bool
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if !well.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	defer web.Close()
	addr := strings.TrimPrefix(web.URL, "http://")
	p := program(t, "register", "web", addr, "--tag", "v2", "--check", "/healthz", "--check-every", "20ms", "--", "sleep", "600")
	var errs strings.Builder
	p.Stderr = &errs
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	list := func() string { return run(t.Context(), "", "services", "web").out }
	poll.Until(t, "it is looked at", func() bool { return s.Connections() == 1 })
	if got := run(t.Context(), "", "services", "web"); got.code != cliutil.ExitNoNode {
		t.Errorf("it is registered before it is well: %+v", got)
	}
	there := func() bool { return strings.Contains(list(), addr+"  up     v2") }
	well.Store(true)
	poll.Until(t, "it is registered", there)
	well.Store(false)
	poll.Until(t, "it is taken out", func() bool { return !there() })
	well.Store(true)
	poll.Until(t, "it is registered again", there)
	s.ExpireAll()
	poll.Until(t, "it is registered with another session", there)
	if got := run(t.Context(), "", "services"); !strings.Contains(got.out, "web   1   1    curator") {
		t.Errorf("%+v", got)
	}
	if err := p.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	_ = p.Wait()
	if code := codeOf(p); code != 143 || there() || !strings.Contains(errs.String(), "503 Service Unavailable") {
		t.Errorf("code %d, %s%s", code, list(), errs.String())
	}
}

func TestRegisterMistakes(t *testing.T) {
	clitest.FakeServer(t)
	for args, want := range map[string]string{
		"register web":                              "usage",
		"register web 1.2.3.4:80 true":              "usage",
		"register web 1.2.3.4":                      "invalid address",
		"register web :80":                          "is on loopback",
		"register a/b 1.2.3.4:80":                   "invalid service name",
		"register web 1.2.3.4:80 --tag V2":          "lowercase letters",
		"register web 1.2.3.4:80 --check ftp://x":   "tcp://host:port",
		"register web 127.0.0.1:1 --check /x -- /n": "no such file",
	} {
		if got := run(t.Context(), "", strings.Fields(args)...); got.code != shell.ExitOwn && got.code != shell.ExitNotFound || !strings.Contains(got.err, want) {
			t.Errorf("%s: %+v, want %q", args, got, want)
		}
	}
}

func TestServices(t *testing.T) {
	s := clitest.FakeServer(t)
	for _, path := range []string{"/services", "/services/empty", "/services/web"} {
		s.Do(zk.OpCreate, path, "")
	}
	s.Do(zk.OpCreate, "/services/web/a", `{"id":"a\u001b[31m","address":"10.1.2.3","port":80}`)
	s.Do(zk.OpCreate, "/services/web/b", `{"address":`)
	for args, want := range map[string]string{
		"services":            "NAME  UP  ALL  AS\nweb   1   1    curator, json\n",
		"services web --json": `{"name":"web","formats":["curator","json"],"instances":[{"id":"a\u001b[31m","host":"10.1.2.3","port":80,"state":"up"}],"problems":[{"path":"/services/web/b","why":"it is not valid JSON: unexpected end of JSON input"}]}` + "\n",
		"services --all":      "NAME  UP  ALL  AS\nweb   1   1    curator, json\n" + `/services/web/b can't be read: it is not valid JSON: unexpected end of JSON input` + "\n",
		"services web":        "ID         ADDRESS      STATE  TAGS\n" + `a\x1b[31m  10.1.2.3:80  up     ` + "\n",
		"services empty":      "ID  ADDRESS  STATE  TAGS\n",
		"services nobody":     "",
	} {
		if got := run(t.Context(), "", strings.Fields(args)...); got.out != want || got.code != 0 && got.code != cliutil.ExitNoNode {
			t.Errorf("%s: %+v\nwant %s", args, got, want)
		}
	}
}

func TestRegisterChecksSecureInstanceByHTTPS(t *testing.T) {
	clitest.FakeServer(t)
	web := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer web.Close()
	addr := web.Listener.Addr().String()
	p := program(t, "register", "web", addr, "--secure", "--check", "/healthz")
	if err := p.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() {
		_ = p.Process.Signal(syscall.SIGTERM)
		_ = p.Wait()
	}()
	poll.Until(t, "it is registered", func() bool {
		return strings.Contains(run(t.Context(), "", "services", "web").out, addr)
	})
}

package ark

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

// need skips a test unless it was asked for.
func need(t *testing.T) {
	t.Helper()
	if os.Getenv("GOPHERWOOD_E2E") == "" {
		t.Skip("these tests run with `make e2e` and `make ark`")
	}
}

// setting reads a number from the environment.
func setting(t *testing.T, name string, otherwise int) int {
	t.Helper()
	v := os.Getenv(name)
	if v == "" {
		return otherwise
	}
	n, err := strconv.Atoi(v)
	if err != nil || n < 0 {
		t.Fatalf("%s=%s is no number", name, v)
	}
	return n
}

// fleet is the servers of a file system.
type fleet struct {
	*testing.T
	*ensemble.Ensemble
	tls    ark.TLS            // of clients; empty: none
	spares []*ensemble.Server // storage-only servers that are not in Servers yet
}

// dataDir is what a server was given as --data-dir.
func dataDir(s *ensemble.Server) string { return filepath.Join(s.Dir, "data") }

// metadataServers are the first three.
func metadataServers(e *ensemble.Ensemble) []*ensemble.Server {
	return e.Servers[:min(len(e.Servers), maxMasters)]
}

// Connect returns the addresses of the metadata servers.
func (f *fleet) Connect() string {
	return (&ensemble.Ensemble{Servers: metadataServers(f.Ensemble)}).Connect()
}

// masters is --masters for all servers.
func masters(e *ensemble.Ensemble) string {
	var all []string
	for _, s := range metadataServers(e) {
		all = append(all, fmt.Sprintf("%d=%s", s.ID, s.Addr()))
	}
	return strings.Join(all, ",")
}

// serveArgs are the arguments of a server, and some more.
func serveArgs(e *ensemble.Ensemble, s *ensemble.Server, more ...string) []string {
	if s.ID > maxMasters {
		more = append([]string{"--address", s.Addr()}, more...)
	}
	return append([]string{
		"ark", "serve", "--id", strconv.Itoa(s.ID), "--data-dir", dataDir(s), "--masters", masters(e),
		"--admin-address", s.Host, "--admin-port", strconv.Itoa(s.AdminPort),
	}, more...)
}

// newFleet prepares servers without starting them.
func newFleet(t *testing.T, servers int, more ...string) *fleet {
	t.Helper()
	return &fleet{T: t, Ensemble: ensemble.Programs(t, servers, func(e *ensemble.Ensemble, s *ensemble.Server) []string { return serveArgs(e, s, more...) })}
}

// newGrowingFleet prepares three servers, and spare ones for grow.
func newGrowingFleet(t *testing.T, spares int, more ...string) *fleet {
	t.Helper()
	f := newFleet(t, maxMasters+spares, more...)
	all := f.Servers // the original ensemble ends them all
	f.Ensemble, f.spares = &ensemble.Ensemble{Target: f.Target, Servers: all[:maxMasters:maxMasters]}, all[maxMasters:]
	return f
}

// grow starts the spare servers, and returns them.
func (f *fleet) grow() (added []*ensemble.Server) {
	f.Helper()
	added, f.spares = f.spares, nil
	f.Servers = append(f.Servers, added...)
	for _, s := range added {
		f.must(s.Start())
	}
	return added
}

// start starts all servers and waits until data have all copies.
func (f *fleet) start() {
	f.Helper()
	for _, s := range f.Servers {
		if err := s.Start(); err != nil {
			f.Fatal(err)
		}
	}
	c := f.dial()
	f.until("all chains are whole", func() (bool, string) { return whole(f.Context(), c) })
}

// dial returns a client, which is closed with the test.
func (f *fleet) dial() *ark.Client {
	f.Helper()
	c, err := ark.Dial(f.Context(), f.config())
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() {
		if err := c.Close(); err != nil && !f.Failed() {
			f.Errorf("close a client: %v", err)
		}
	})
	return c
}

func (f *fleet) config() ark.Config {
	c := ark.Config{Servers: strings.Split(f.Connect(), ",")}
	if f.tls != (ark.TLS{}) {
		c.TLS = &f.tls
	}
	return c
}

// whole says whether all chains have all copies, or else how it is.
func whole(ctx context.Context, c *ark.Client) (bool, string) {
	s, err := c.Status(ctx)
	switch {
	case err != nil:
		return false, err.Error()
	case s.Waits != "":
		return false, s.Waits
	}
	return s.Chains.All > 0 && s.Chains.Whole == s.Chains.All, fmt.Sprintf("%+v", *s)
}

// until waits for something, which says how it is meanwhile.
func (f *fleet) until(what string, holds func() (bool, string)) {
	f.Helper()
	poll.Options{Timeout: stepLimit, Interval: lookEvery}.NoError(f, what, func() error {
		ok, how := holds()
		return poll.Expect(ok, "%s", how)
	})
}

func (f *fleet) must(errs ...error) {
	f.Helper()
	if err := errors.Join(errs...); err != nil {
		f.Fatal(err)
	}
}

func (f *fleet) awaitStatus(c *ark.Client, what string, holds func(*ark.Status) bool) {
	f.Helper()
	f.until(what, func() (bool, string) {
		s, err := c.Status(f.Context())
		return err == nil && holds(s), fmt.Sprintf("%+v, %v", s, err)
	})
}

// awaitHTTP waits until a route of the admin port answers with a status, and returns the body.
func (f *fleet) awaitHTTP(s *ensemble.Server, path string, status int) (body string) {
	f.Helper()
	f.until(fmt.Sprintf("%s of server %d answers %d", path, s.ID, status), func() (bool, string) {
		resp, err := http.Get(s.AdminURL() + path)
		if err != nil {
			return false, err.Error()
		}
		defer resp.Body.Close()
		b, err := io.ReadAll(resp.Body)
		body = string(b)
		return err == nil && resp.StatusCode == status, body
	})
	return body
}

func diskDir(s *ensemble.Server) string { return filepath.Join(dataDir(s), "disk") }

// replaceDisks restarts all servers, some of them with empty disks, and waits until no chain can go on. The disks
// that they had are kept with the suffix ".old".
func (f *fleet) replaceDisks(servers ...*ensemble.Server) {
	f.Helper()
	f.restart(func() {
		for _, s := range servers {
			f.must(os.Rename(diskDir(s), diskDir(s)+".old"))
		}
	})
	s := newShell(f.T, "GOPHERWOOD_ARK="+f.Connect())
	f.until("all chains can be promoted", func() (bool, string) {
		out, _ := s.run("promote")
		return strings.Count(out, "would promote") == 24, out
	})
}

// restart kills all servers, and starts them after a change.
func (f *fleet) restart(change func()) {
	f.Helper()
	for _, s := range f.Servers {
		s.Kill()
	}
	change()
	for _, s := range f.Servers {
		f.must(s.Start())
	}
	for _, s := range f.Servers {
		f.awaitHTTP(s, "/healthz", http.StatusOK)
	}
}

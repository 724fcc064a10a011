package main

import (
	"flag"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/cmd/gopherwood/referencetest"
	"gopherwood/internal/coord/cli/clitest"
)

var writeReference = flag.Bool("reference.write", false, "write the generated pages of docs/reference")

// TestReference fails if a generated page differs from what the code says.
func TestReference(t *testing.T) {
	withoutDefaults(t)
	metrics, err := referencetest.Metrics(scrapeMetrics(t))
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{
		"cli.md": referencetest.Commands(newRootCmd()), "configuration.md": referencetest.Configuration(),
		"metrics.md": metrics,
	} {
		path := filepath.Join("../../docs/reference", name)
		if *writeReference {
			if err := os.WriteFile(path, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if got, _ := os.ReadFile(path); string(got) != want { // a missing page differs, too
			t.Errorf(`docs/reference/%s is out of date; run "make docs"`, name)
		}
	}
}

// scrapeMetrics returns /metrics and /replica/metrics of a standalone server that has served a write.
func scrapeMetrics(t *testing.T) (server, replica string) {
	client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
	stopAtEnd(t, launch(t, "serve", "--log-level", "error", "--data-dir", t.TempDir(), "--client-address", "127.0.0.1", "--client-port", client,
		"--admin-address", "127.0.0.1", "--admin-port", admin, "--dns-address", "127.0.0.1", "--dns-port", clitest.UnusedPort(t)))
	awaitMode(t, "127.0.0.1:"+client)
	if got := run(t.Context(), "", "create", "-s", "/n", "--server", "127.0.0.1:"+client, "--timeout", clitest.Patience.String()); got.code != 0 {
		t.Fatalf("%+v", got)
	}
	get := func(path string) string {
		c := &http.Client{Timeout: clitest.Patience, Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := c.Get("http://127.0.0.1:" + admin + path)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Fatalf("%s: %s, %v", path, resp.Status, err)
		}
		return string(text)
	}
	return get("/metrics"), get("/replica/metrics")
}

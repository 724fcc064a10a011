package main

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/poll"
)

// TestConsole: the admin port's root leads browsers to the console, and gives everybody else the plain list of pages, which is all
// that there is without the console.
func TestConsole(t *testing.T) {
	const browser, curl = "text/html,application/xhtml+xml,*/*;q=0.8", "*/*"
	for _, tc := range []struct {
		name string
		args []string
		asks []string // path, Accept, status, and what the answer or its Location has
	}{
		{"with it", nil, []string{
			"/", browser, "303", "ui/",
			"/", curl, "200", "healthz",
			"/ui", browser, "303", "ui/",
			"/ui/", browser, "200", "Healthy",
			"/ui/names", curl, "200", "<h1>Services",
			"/ui/static/console.css", curl, "200", "{",
			"/readyz", browser, "200", "standalone",
		}},
		{"without it", []string{"--ui=false"}, []string{
			"/", browser, "200", "healthz",
			"/", curl, "200", "healthz",
			"/ui", browser, "404", "",
			"/ui/", browser, "404", "",
			"/ui/static/console.css", curl, "404", "",
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			client, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
			stopAtEnd(t, launch(t, append([]string{"serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", client, "--data-dir", t.TempDir(),
				"--admin-address", "127.0.0.1", "--admin-port", admin}, tc.args...)...))
			awaitMode(t, "127.0.0.1:"+client)
			stay := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
			defer stay.CloseIdleConnections()
			if tc.args == nil {
				awaitGraphs(t, stay, "http://127.0.0.1:"+admin+"/ui/")
			}
			for i := 0; i < len(tc.asks); i += 4 {
				path, accept, status, want := tc.asks[i], tc.asks[i+1], tc.asks[i+2], tc.asks[i+3]
				r, err := http.NewRequestWithContext(t.Context(), "GET", "http://127.0.0.1:"+admin+path, nil)
				if err != nil {
					t.Fatal(err)
				}
				r.Header.Set("Accept", accept)
				resp, err := stay.Do(r)
				if err != nil {
					t.Fatal(err)
				}
				b, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if got := resp.Header.Get("Location") + string(b); err != nil || !strings.HasPrefix(resp.Status, status) || !strings.Contains(got, want) {
					t.Errorf("%s for %s: %s, %v, %.300q, want %s with %q", path, accept, resp.Status, err, got, status, want)
				}
				if status == "303" && resp.Header.Get("Location") != want {
					t.Errorf("%s leads to %q, not %q", path, resp.Header.Get("Location"), want)
				}
			}
		})
	}
}

// awaitGraphs waits for the first sample, which a server takes as soon as it has its data.
func awaitGraphs(t *testing.T, c *http.Client, url string) {
	t.Helper()
	poll.NoError(t, "the overview's graphs have data", func() error {
		resp, err := c.Get(url)
		if err != nil {
			t.Fatal(err)
		}
		b, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		return poll.Expect(strings.Contains(string(b), "Sessions, ensemble: now 0"), "%v, %s", err, b)
	})
}

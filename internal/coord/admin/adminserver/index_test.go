package adminserver

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
)

// TestIndex follows every link of the page at the root.
func TestIndex(t *testing.T) {
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.CommandURL = "/zk/commands" })
	m := r.which("standalone")
	page := m.get("/")
	var links []string
	for _, link := range regexp.MustCompile(`href="([^"]*)"`).FindAllStringSubmatch(page, -1) {
		links = append(links, link[1])
		if strings.HasPrefix(link[1], "/") || strings.Contains(link[1], ":") {
			t.Errorf("%s is not relative", link[1])
		}
		if w := m.ask("GET", "/"+link[1], "", nil); w.Code != 200 || w.Body.Len() == 0 || strings.Contains(w.Body.String(), "Unknown command") {
			t.Errorf("%s leads to %d %.200q", link[1], w.Code, w.Body)
		}
	}
	for _, want := range []string{"healthz", "readyz", "metrics", "zk/commands", "zk/commands/monitor"} {
		if !slices.Contains(links, want) {
			t.Errorf("no link to %s: %s", want, page)
		}
	}
	if strings.Contains(page, "_reset") || strings.Contains(page, "restore") || strings.Contains(page, "<script") {
		t.Errorf("a click could change something: %s", page)
	}
	if text := m.get("/nothing"); !strings.Contains(text, "404") {
		t.Errorf("/nothing: %s", text)
	}
}

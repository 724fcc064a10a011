package console

import (
	"bufio"
	"io"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/zk"
)

// content is what is between a page's <main> and </main>, as it was sent.
func (a *reply) content() string {
	_, rest, _ := strings.Cut(a.Body.String(), `<main id="content"`)
	_, rest, _ = strings.Cut(rest, ">\n")
	rest, _, _ = strings.Cut(rest, "</main>")
	return rest
}

// stream is an open page's.
type stream struct {
	t    *testing.T
	body *bufio.Reader
}

// follow opens the stream of a page as it is now.
func (b *browser) follow(admin *httptest.Server, page string) *stream {
	b.t.Helper()
	r, err := http.NewRequestWithContext(b.t.Context(), "GET", admin.URL+"/ui/"+page+"&live="+attr(b.get(page).first("main"), "data-hash"), nil)
	if err != nil {
		b.t.Fatal(err)
	}
	for name, value := range b.cookies {
		r.AddCookie(&http.Cookie{Name: name, Value: value})
	}
	resp, err := admin.Client().Do(r)
	if err != nil {
		b.t.Fatal(err)
	}
	b.t.Cleanup(func() { resp.Body.Close() })
	if kind := resp.Header.Get("Content-Type"); resp.StatusCode != 200 || kind != "text/event-stream" {
		b.t.Fatalf("%s: %s, %s", page, resp.Status, kind)
	}
	return &stream{b.t, bufio.NewReader(resp.Body)}
}

// event waits for the next one.
func (s *stream) event() string {
	s.t.Helper()
	var data []string
	for {
		line, err := s.body.ReadString('\n')
		if err != nil {
			s.t.Fatalf("the stream ended: %v", err)
		}
		text, ok := strings.CutPrefix(line, "data: ")
		switch {
		case ok:
			data = append(data, text)
		case line == "\n" && len(data) > 0:
			return strings.TrimSuffix(strings.Join(data, ""), "\n")
		}
	}
}

// rest is what comes until the end, without the signs of life.
func (s *stream) rest() string {
	s.t.Helper()
	b, err := io.ReadAll(s.body)
	if err != nil {
		s.t.Error(err)
	}
	return strings.TrimSpace(signOfLife.ReplaceAllString(string(b), ""))
}

var signOfLife = regexp.MustCompile(`event: still\ndata:\n`)

// TestStream: an open page hears of a change once, and of nothing else, until the console ends.
func TestStream(t *testing.T) {
	t.Parallel()
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.Write = true }) // so that there is a link to the log-in, and back
	c := r.client(bob)
	r.Create(c, "/quiet", "same", zk.ModePersistent)
	r.Create(c, "/busy", "old", zk.ModePersistent)
	r.Create(c, "/vault", "gold", zk.ModePersistent, only(bob))
	s := r.sites[0]
	admin := httptest.NewServer(s.port)
	t.Cleanup(admin.Close)
	b, him := s.browser(t), s.loggedIn(t, bob)
	quiet, busy, vault := b.follow(admin, "tree?path=/quiet"), b.follow(admin, "tree?path=/busy"), him.follow(admin, "tree?path=/vault")
	if _, err := c.Set(t.Context(), "/busy", []byte("new\n<b>\n\ndata: x\r\revent: y\rdata: z"), -1); err != nil {
		t.Fatal(err)
	}
	him.post("logout")
	if got, want := busy.event(), b.get("tree?path=/busy").content(); got != want || !strings.Contains(got, "new\n&lt;b&gt;") {
		t.Errorf("the event is %q, want %q", got, want)
	}
	if got := vault.event(); strings.Contains(got, "gold") || got != him.get("tree?path=/vault").content() {
		t.Errorf("after the log-out: %q", got)
	}
	s.pages.streams.Add(maxLive)
	if a := b.get("tree?path=/quiet&live=x"); a.Code != 503 {
		t.Errorf("one stream too many: %d", a.Code)
	}
	s.pages.streams.Add(-maxLive)
	s.pages.Close()
	for name, s := range map[string]*stream{"an unchanged page": quiet, "the changed page": busy, "the closed page": vault} {
		if got := s.rest(); got != "" {
			t.Errorf("%s hears %q", name, got)
		}
	}
}

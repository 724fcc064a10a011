package historyapi

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const binary = "Accept: " + historywire.BinaryType

func TestQueries(t *testing.T) {
	r := newRig(t, options{})
	c := r.client()
	r.Create(c, "/a", "", zk.ModePersistent)
	created := r.end()
	r.must(c.Multi(t.Context(), new(client.Txn).Create("/a/b", nil, client.CreateOptions{}).Set("/a/b", []byte("x"), -1).Create("/z", nil, client.CreateOptions{})))
	r.must(nil, c.Delete(t.Context(), "/a/b", -1))
	end := r.end()
	for query, want := range map[string]string{
		"path=/a":                              "create /a",
		"path=/a&since=1h":                     "create /a",
		"path=/a&children=1":                   "create /a | create /a/b | delete /a/b",
		"path=/a&recursive=1&after=" + created: "create /a/b, setData /a/b | delete /a/b",
		"path=/&recursive=1&op=delete&sync=1":  "delete /a/b",
		"path=/&recursive=1&since=now":         "",
		"path=/none":                           "",
		"path=/&recursive=1&after=" + end:      "",
	} {
		for _, accept := range []string{"", binary} {
			p := r.page(r.get("?"+query, accept))
			hasCursor := strings.Contains(query, "after") || strings.Contains(query, "since")
			if summary(p) != want || change.Hex(p.Through).String() != end || p.Ensemble == "" || (p.Start == nil) != hasCursor {
				t.Errorf("%s %s: %q in %+v, want %q through %s", query, accept, summary(p), p, want, end)
			}
		}
	}
	if p := r.page(r.get("?path=/&recursive=1&wait=40s&until=" + created)); summary(p) != "create /a" || change.Hex(p.Through).String() != created {
		t.Errorf("until: %+v", p)
	}
	if w := r.get("/zxid?time=2100-01-01"); !strings.Contains(w.Body.String(), `"zxid":"`+end+`"`) {
		t.Errorf("zxid: %s", w.Body)
	}
	for id, known := range map[int64]bool{c.SessionID(): true, 5: false} {
		if w := r.get("/session?" + historywire.SessionValues(id).Encode()); !strings.Contains(w.Body.String(), fmt.Sprintf(`"known":%v`, known)) {
			t.Errorf("session %#x: %s", id, w.Body)
		}
	}
	r.refused(r.get("?path=/a&limit=5"), historywire.CodeBadRequest, "limit")
	r.refused(r.get("?path=/a&ensemble=other"), historywire.CodeReset, "other")
	for _, wait := range []string{"", "&wait=40s"} {
		if e := r.refused(r.get("?path=/a&after=0xfffff"+wait), historywire.CodeAhead, "0xfffff"); e.Zxid.String() != end {
			t.Errorf("the last zxid is %v, want %s", e.Zxid, end)
		}
	}
}

func TestPurgeLeavesAGap(t *testing.T) {
	r := newRig(t, options{})
	r.Create(r.client(), "/a", "gold", zk.ModePersistent)
	purge := func(headers ...string) *httptest.ResponseRecorder {
		return r.serve(r.request("POST", "/purge?before=now", nil, headers...))
	}
	r.refused(purge(as(bob)), historywire.CodeForbidden, "/zookeeper/config")
	r.refused(purge(owner, "Sec-Fetch-Site: cross-site"), historywire.CodeForbidden, "cross-origin")
	r.refused(r.serve(r.request("POST", "/purge?before=2100-01-01", nil, owner)), historywire.CodeBadRequest, "future")
	if summary(r.page(r.get("?path=/a&after=0"))) == "" {
		t.Fatal("a refused purge took effect")
	}
	var status change.Status
	r.must(nil, historywire.ReadJSON(purge(as(super)).Result(), &status))
	for _, wait := range []string{"", "&wait=40s"} {
		if e := r.refused(r.get("?path=/a&after=0"+wait), historywire.CodeGap, "gap"); e.Ensemble != status.Ensemble || len(e.Intervals) != 1 {
			t.Errorf("the gap is %+v", e)
		}
	}
	if p := r.page(r.get("?path=/a")); summary(p) != "" || p.Start == nil || p.After == 0 {
		t.Errorf("without a cursor: %+v", p)
	}
}

func TestDisabled(t *testing.T) {
	r := newRig(t, options{server: func(c *server.Config) { c.Journal = nil }})
	for _, target := range []string{"?path=/", "?path=/&wait=40s", "/export?path=/", "/zxid?time=now"} {
		r.refused(r.get(target, owner), historywire.CodeOff, "disabled")
	}
	if w := r.get("/status"); !strings.Contains(w.Body.String(), `"enabled":false`) || r.get("/session?id=1").Code != 200 {
		t.Errorf("status: %s", w.Body)
	}
}

// TestWaiting: each reader is woken by what it selects and by nothing else, and all are released at shutdown.
func TestWaiting(t *testing.T) {
	r := newRig(t, options{api: Config{MaxWaiting: 5}})
	c := r.client()
	r.Create(c, "/a", "", zk.ModePersistent)
	r.end()
	start := r.api.journal.Position().Zxid
	wait := func(query string) <-chan *httptest.ResponseRecorder {
		return r.start(fmt.Sprintf("?wait=50s&after=%d&%s", start, query))
	}
	subtree, deletes, node, idle := wait("path=/a&recursive=1"), wait("path=/&recursive=1&op=delete"), wait("path=/a"), wait("path=/ab&recursive=1")
	until := wait(fmt.Sprintf("path=/none&until=%d", start+1))
	r.awaitWaiters(5)
	r.refused(<-wait("path=/a"), historywire.CodeBusy, "5 waiting")
	r.page(r.get("?path=/a")) // plain reads have their own share

	r.Create(c, "/a/b", "", zk.ModePersistent)
	if got := summary(r.page(<-subtree)); got != "create /a/b" {
		t.Errorf("subtree: %q", got)
	}
	if p := r.page(<-until); p.After != start || p.Through != start+1 {
		t.Errorf("until: %+v", p)
	}
	r.must(nil, c.Delete(t.Context(), "/a/b", -1))
	if got := summary(r.page(<-deletes)); got != "delete /a/b" {
		t.Errorf("deletes: %q", got)
	}
	r.must(c.Set(t.Context(), "/a", nil, -1))
	if p := r.page(<-node); summary(p) != "setData /a" || p.After != start {
		t.Errorf("node: %+v", p)
	}
	if p := r.page(r.get(fmt.Sprintf("?path=/none&wait=1ms&after=%d", start))); p.Through != start+3 || len(p.Transactions) > 0 {
		t.Errorf("at the timeout: %+v", p)
	}
	r.api.Close()
	r.refused(<-idle, historywire.CodeUnavailable, "shutting down")
}

// TestFeeds: readers that wait during concurrent writes get each of their changes once, in order.
func TestFeeds(t *testing.T) {
	r := newRig(t, options{})
	const nodes, versions = 6, 25
	c := r.client()
	var all sync.WaitGroup
	for i := range nodes {
		path := r.Create(c, fmt.Sprint("/n", i), "", zk.ModePersistent)
		cursor := r.end()
		all.Go(func() {
			for range versions {
				if _, err := c.Set(t.Context(), path, nil, -1); err != nil {
					t.Error(err)
				}
			}
		})
		all.Go(func() {
			for next := int32(1); next <= versions; {
				p, err := historywire.ReadPage(r.get("?wait=20s&path="+path+"&after="+cursor, binary).Result())
				if err != nil || len(p.Transactions) == 0 {
					t.Errorf("%s, waiting for version %d: %+v, %v", path, next, p, err)
					return
				}
				for _, txn := range p.Transactions {
					if got := txn.Changes[0].After.Stat.Version; got != next {
						t.Errorf("%s: version %d, want %d", path, got, next)
					}
					next++
				}
				cursor = change.Hex(p.Through).String()
			}
		})
	}
	all.Wait()
}

// TestGapWhileWaiting: a waiting reader gets what precedes a gap, and then the error.
func TestGapWhileWaiting(t *testing.T) {
	r := newRig(t, options{})
	start := r.api.journal.Position()
	waiting := r.start(fmt.Sprint("?path=/a&wait=50s&after=", start.Zxid))
	r.awaitWaiters(1)
	r.api.journal.Append(journal.Batch{After: start.Zxid, Through: start.Zxid + 2, Index: start.Index + 1, TimeMs: start.TimeMs})
	r.api.journal.Append(journal.Batch{After: start.Zxid + 5, Through: start.Zxid + 6, Index: start.Index + 2, FromMs: start.TimeMs, TimeMs: start.TimeMs})
	p := r.page(<-waiting)
	if p.Through != start.Zxid+2 {
		t.Fatalf("%+v", p)
	}
	r.refused(r.get(fmt.Sprint("?path=/a&wait=50s&after=", p.Through)), historywire.CodeGap, "gap")
}

func TestWithoutQuorum(t *testing.T) {
	r := newRig(t, options{servers: 3})
	r.Create(r.client(), "/a", "", zk.ModePersistent)
	end := r.end()
	waiting := r.start("?path=/a&wait=50s&after=" + end)
	r.awaitWaiters(1)
	r.Members[1].Close()
	r.Members[2].Close()
	r.refused(<-waiting, historywire.CodeUnavailable, "quorum")
	poll.Until(r.t, "it has no leader", func() bool { return !r.Members[0].Server.HasLeader() })
	r.refused(r.get("?path=/a&wait=1ns&after="+end), historywire.CodeUnavailable, "quorum")
	for _, wait := range []string{"", "&wait=50s"} {
		if got := summary(r.page(r.get("?path=/a&after=0" + wait))); got != "create /a" {
			t.Errorf("old history: %q", got)
		}
	}
}

// stalled is a client that reads nothing until its write deadline has passed.
type stalled struct {
	*httptest.ResponseRecorder
	writing, expired chan struct{}
}

func (s *stalled) Write([]byte) (int, error) {
	close(s.writing)
	<-s.expired
	return 0, os.ErrDeadlineExceeded
}

func (s *stalled) SetWriteDeadline(at time.Time) error {
	if !at.After(time.Now()) {
		close(s.expired)
	}
	return nil
}

var _ http.ResponseWriter = (*stalled)(nil)

// TestSlowReaders: a full outbox gives shorter pages, which together are complete, until it may drop a stalled client.
func TestSlowReaders(t *testing.T) {
	r := newRig(t, options{})
	c := r.client()
	r.Create(c, "/large", strings.Repeat("x", 4*smallPageBytes), zk.ModePersistent)
	r.Create(c, "/a", "", zk.ModePersistent)
	const children = 8
	for range children {
		r.Create(c, "/a/", strings.Repeat("x", smallPageBytes/3), zk.ModePersistentSequential)
	}
	r.api.outbox.budget, r.api.outbox.patience = 5*smallPageBytes, time.Hour
	slow, dropped := &stalled{httptest.NewRecorder(), make(chan struct{}), make(chan struct{})}, make(chan struct{})
	go func() {
		defer close(dropped)
		r.port.ServeHTTP(slow, r.request("GET", "?path=/large", nil))
	}()
	<-slow.writing

	pages, seen := 0, 0
	for p := (change.Page{Last: 1}); p.Through < p.Last; pages++ {
		p = r.page(r.get(fmt.Sprint("?path=/a&children=1&after=", p.Through)))
		seen += len(p.Transactions)
	}
	if pages < 3 || seen != children+1 {
		t.Errorf("%d transactions in %d pages", seen, pages)
	}
	r.refused(r.get("?path=/large"), historywire.CodeBusy, "other clients")

	r.api.outbox.patience = 0
	r.page(r.get("?path=/large"))
	<-dropped
	if o := &r.api.outbox; o.used != 0 || len(o.holders) != 0 {
		t.Errorf("%d bytes are still held by %d responses", o.used, len(o.holders))
	}
}

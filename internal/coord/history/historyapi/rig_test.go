package historyapi

import (
	"bytes"
	"cmp"
	"encoding/json"
	"flag"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// TestMain runs more tests at a time than there are processors: most of them wait for a disk.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil {
		panic(err)
	}
	m.Run()
}

const (
	bob   = "bob:secret"
	super = "super:secret"
)

// rig is an ensemble in this process, with the history routes of its first server behind the admin port's guard.
type rig struct {
	*servertest.Ensemble
	t    *testing.T
	api  *API
	port http.Handler
}

type options struct {
	servers int
	server  func(*server.Config)
	admin   adminserver.Config
	api     Config
}

func newRig(t *testing.T, o options) *rig {
	t.Helper()
	t.Parallel()
	r := &rig{t: t}
	o.admin.Log = slog.New(slog.DiscardHandler)
	r.Ensemble = servertest.Start(t, servertest.Options{
		Servers: o.servers, History: true,
		Config: func(c *server.Config) {
			if c.SuperDigest = only(super).ID.ID; o.server != nil {
				o.server(c)
			}
		},
		Made: func(m *servertest.Member) {
			if r.api == nil {
				o.api.Server, o.api.Operator, o.api.Log = m.Server, adminserver.New(o.admin, m.Server), o.admin.Log
				r.api = New(o.api)
				r.port = adminserver.Guard(o.api.Operator, r.api.Handler())
			}
		},
	})
	t.Cleanup(r.api.Close)
	poll.Until(r.t, "the history is readable", func() bool { _, err := r.api.ensemble(true); return err == nil })
	return r
}

func (r *rig) client(users ...string) *client.Client {
	r.t.Helper()
	var o client.Options
	for _, u := range users {
		o.Auth = append(o.Auth, client.Auth{Scheme: "digest", Auth: []byte(u)})
	}
	return r.Client(r.Members[0], o)
}

func (r *rig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func only(userPassword string) zk.ACL {
	id, _ := server.DigestID(userPassword, "")
	return zk.ACL{Perms: zk.PermAll, ID: zk.ID{Scheme: "digest", ID: id}}
}

// owner, as a header, makes a request come from the server's own user. Others come from another machine.
const owner = "Owner: 1"

func as(userPassword string) string { return "Authorization: digest " + userPassword }

// request is for a target below /history. Headers are "Name: value".
func (r *rig) request(method, target string, body io.Reader, headers ...string) *http.Request {
	req := httptest.NewRequestWithContext(r.t.Context(), method, "/history"+target, body)
	for _, h := range headers {
		if name, value, _ := strings.Cut(h, ": "); h == owner {
			req.RemoteAddr, req.Host = "127.0.0.1:1234", "localhost"
		} else if h != "" {
			req.Header.Add(name, value)
		}
	}
	return req
}

func (r *rig) serve(req *http.Request) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r.port.ServeHTTP(w, req)
	return w
}

func (r *rig) get(target string, headers ...string) *httptest.ResponseRecorder {
	return r.serve(r.request("GET", target, nil, headers...))
}

// start makes a request in the background.
func (r *rig) start(target string) <-chan *httptest.ResponseRecorder {
	done := make(chan *httptest.ResponseRecorder, 1)
	go func() { done <- r.get(target) }()
	return done
}

func (r *rig) revive(query string, batch []change.Revival, headers ...string) *httptest.ResponseRecorder {
	body, err := json.Marshal(map[string]any{"revivals": batch})
	r.must(nil, err)
	req := r.request("POST", "/revive"+query, bytes.NewReader(body), headers...)
	req.Header.Set("Content-Type", cmp.Or(req.Header.Get("Content-Type"), historywire.JSONType))
	return r.serve(req)
}

func (r *rig) page(w *httptest.ResponseRecorder) change.Page {
	r.t.Helper()
	p, err := historywire.ReadPage(w.Result())
	r.must(nil, err)
	return p
}

// refused checks an answer's error, and returns it.
func (r *rig) refused(w *httptest.ResponseRecorder, code historywire.Code, text string) *historywire.Error {
	r.t.Helper()
	err := historywire.ReadJSON(w.Result(), new(any))
	if historywire.CodeOf(err) != code || !strings.Contains(err.Error(), text) {
		r.t.Fatalf("got %d %.300s, want %s with %q", w.Code, w.Body, code, text)
	}
	return historywire.ErrorOf(err)
}

// end is the last zxid, as a cursor.
func (r *rig) end() string {
	r.t.Helper()
	r.must(r.api.ensemble(true))
	return change.Hex(r.api.journal.Position().Zxid).String()
}

// awaitWaiters returns once n requests wait for a change.
func (r *rig) awaitWaiters(n int) {
	r.t.Helper()
	poll.Until(r.t, "the readers wait", func() bool {
		r.api.waiters.mu.Lock()
		defer r.api.waiters.mu.Unlock()
		return r.api.waiters.count == n
	})
}

// summary lists a page's changes, with | between transactions.
func summary(p change.Page) string {
	var all []string
	for _, t := range p.Transactions {
		var changes []string
		for _, c := range t.Changes {
			changes = append(changes, c.Op.String()+" "+c.Path)
		}
		all = append(all, strings.Join(changes, ", "))
	}
	return strings.Join(all, " | ")
}

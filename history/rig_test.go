package history_test

import (
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/zk"
)

// rig is an ensemble with admin ports, and a session with it.
type rig struct {
	*servertest.Ensemble
	t     testing.TB
	ports []*port
	conn  *client.Client
}

// port is an admin port whose requests a test can intercept.
type port struct {
	addr string
	hook atomic.Pointer[hook]
}

// hook answers a request in place of the port's real handler, which it may call.
type hook func(w http.ResponseWriter, r *http.Request, real http.Handler)

func (p *port) intercept(h hook) { p.hook.Store(&h) }

func passOn(w http.ResponseWriter, r *http.Request, real http.Handler) { real.ServeHTTP(w, r) }
func hangUp(http.ResponseWriter, *http.Request, http.Handler)          { panic(http.ErrAbortHandler) }
func olderVersion(w http.ResponseWriter, r *http.Request, _ http.Handler) {
	http.NotFound(w, r)
}

var patient = client.Options{SessionTimeout: 40 * time.Second}

func start(t testing.TB, servers int, configure ...func(*server.Config)) *rig {
	r := &rig{t: t}
	r.Ensemble = servertest.Start(t, servertest.Options{
		Servers: servers, History: true,
		Config: func(c *server.Config) {
			for _, f := range configure {
				f(c)
			}
		},
		Made: func(m *servertest.Member) {
			op := adminserver.New(adminserver.Config{}, m.Server)
			api := historyapi.New(historyapi.Config{Server: m.Server, Operator: op, Log: slog.New(slog.DiscardHandler)})
			real, p := adminserver.Guard(op, api.Handler()), &port{}
			p.intercept(passOn)
			web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { (*p.hook.Load())(w, r, real) }))
			t.Cleanup(web.Close)
			t.Cleanup(api.Close)
			p.addr, r.ports = web.Listener.Addr().String(), append(r.ports, p)
		},
	})
	r.conn = r.Client(r.Members[0], patient)
	return r
}

// client returns one of the given ports, or of all.
func (r *rig) client(o history.Options, ports ...*port) *history.Client {
	if ports == nil {
		ports = r.ports
	}
	var addrs []string
	for _, p := range ports {
		addrs = append(addrs, p.addr)
	}
	h, err := history.New(addrs, o)
	r.check(err)
	r.t.Cleanup(h.Close)
	return h
}

// login returns a session and a client that are both authenticated as user.
func (r *rig) login(user string) (*client.Client, *history.Client) {
	o := patient
	o.Auth = []client.Auth{{Scheme: "digest", Auth: []byte(user + ":secret")}}
	return r.Client(r.Members[0], o), r.client(history.Options{Authorization: []string{"digest " + user + ":secret"}})
}

// own is an ACL entry for whoever sets it.
func own(perms zk.Perms) zk.ACL { return zk.ACL{Perms: perms, ID: zk.ID{Scheme: "auth"}} }

func anyone(perms zk.Perms) zk.ACL { return zk.ACL{Perms: perms, ID: zk.WorldAnyone} }

func (r *rig) check(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// make creates persistent znodes whose data is their path.
func (r *rig) make(paths ...string) {
	r.t.Helper()
	for _, path := range paths {
		r.Create(r.conn, path, path, zk.ModePersistent)
	}
}

func (r *rig) set(path, data string) {
	r.t.Helper()
	_, err := r.conn.Set(r.t.Context(), path, []byte(data), client.AnyVersion)
	r.check(err)
}

func (r *rig) setACL(conn *client.Client, path string, acl ...zk.ACL) {
	r.t.Helper()
	_, err := conn.SetACL(r.t.Context(), path, acl, client.AnyVersion)
	r.check(err)
}

// deleteAll deletes subtrees, one znode at a time.
func (r *rig) deleteAll(conn *client.Client, paths ...string) {
	r.t.Helper()
	for _, path := range paths {
		names, _, err := conn.Children(r.t.Context(), path)
		r.check(err)
		for _, name := range names {
			r.deleteAll(conn, zk.Join(path, name))
		}
		r.check(conn.Delete(r.t.Context(), path, client.AnyVersion))
	}
}

// now is the last zxid.
func (r *rig) now() int64 {
	r.t.Helper()
	r.check(r.conn.Sync(r.t.Context(), zk.Root))
	return r.conn.LastZxid()
}

// forget purges one server's journal up to the present.
func (r *rig) forget(i int) {
	r.t.Helper()
	h := r.client(history.Options{}, r.ports[i])
	_, err := h.Now(r.t.Context()) // the server has finished starting
	r.check(err)
	r.check(h.Purge(r.t.Context(), change.Moment{IsNow: true}))
}

// znode is what ordinary reads show.
type znode struct {
	Data     []byte
	Stat     zk.Stat
	ACL      []zk.ACL
	Children []string
}

// tree reads a subtree without the help of package history.
func (r *rig) tree(conn *client.Client, top string) map[string]znode {
	r.t.Helper()
	ctx, all := r.t.Context(), make(map[string]znode)
	r.check(conn.Sync(ctx, zk.Root))
	for todo := []string{top}; len(todo) > 0; todo = todo[1:] {
		var n znode
		var errs [3]error
		n.Data, n.Stat, errs[0] = conn.Get(ctx, todo[0])
		n.ACL, _, errs[1] = conn.ACL(ctx, todo[0])
		n.Children, _, errs[2] = conn.Children(ctx, todo[0])
		if err := errors.Join(errs[:]...); !errors.Is(err, zk.ErrNoNode) {
			r.check(err)
			slices.Sort(n.Children)
			all[todo[0]] = n
		}
		for _, name := range n.Children {
			todo = append(todo, zk.Join(todo[0], name))
		}
	}
	return all
}

func at(zxid int64) change.Moment { return change.Moment{Zxid: zxid} }

func subtree(path string) change.Filter { return change.Filter{Path: path, Scope: change.ScopeSubtree} }

func isRevive(r *http.Request) bool { return r.URL.Path == historywire.PathRevive }

func wantError(t testing.TB, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got error %v, want %v", err, want)
	}
}

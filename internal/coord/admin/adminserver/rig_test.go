package adminserver

import (
	"io"
	"net"
	"net/http/httptest"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/servertest"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// rig is an ensemble of real servers in this process, each with its Operator.
type rig struct {
	t        *testing.T
	ensemble *servertest.Ensemble
	members  []*rigMember
}

type rigMember struct {
	*servertest.Member
	srv  *server.Server
	rep  *replica.Replica
	op   *Operator
	addr string // for clients
}

// newRig starts n servers and waits until all serve. change may change what they are told.
func newRig(t *testing.T, n int, change func(*server.Config, *Config)) *rig {
	t.Helper()
	return newRigWith(t, n, 0, change)
}

// newRigWith is newRig of which the last servers are observers.
func newRigWith(t *testing.T, n, observers int, change func(*server.Config, *Config)) *rig {
	t.Helper()
	r := &rig{t: t}
	var oc Config
	r.ensemble = servertest.Start(t, servertest.Options{
		Servers: n, Observers: observers,
		Config: func(sc *server.Config) {
			if oc = (Config{Log: sc.Log}); change != nil {
				change(sc, &oc)
			}
		},
		Made: func(m *servertest.Member) {
			r.members = append(r.members, &rigMember{Member: m, srv: m.Server, op: New(oc, m.Server), addr: m.Addr})
		},
	})
	for _, m := range r.members {
		m.rep = m.Replica
	}
	return r
}

// synced waits until the leader knows that so many others have what it has: a majority is enough for an answer.
func (r *rig) synced(leader *rigMember, others float64) {
	r.t.Helper()
	poll.Until(r.t, "the others have everything", func() bool { return r.metric(leader, "synced_followers") == others })
}

// leader and follower are one of each.
func (r *rig) leader() *rigMember   { return r.which("leader") }
func (r *rig) follower() *rigMember { return r.which("follower") }

// watch leaves a data watch.
func (r *rig) watch(c *client.Client, path string) {
	r.t.Helper()
	if _, _, _, err := c.ExistsW(r.t.Context(), path); err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) which(mode string) *rigMember {
	r.t.Helper()
	found := r.ensemble.Which(mode)
	for _, m := range r.members {
		if m.Member == found {
			return m
		}
	}
	return nil // can't be: each has its own
}

// client opens a session.
func (r *rig) client(m *rigMember) *client.Client {
	r.t.Helper()
	return r.ensemble.Client(m.Member, client.Options{})
}

func (r *rig) create(c *client.Client, path, data string, mode zk.CreateMode) {
	r.t.Helper()
	r.ensemble.Create(c, path, data, mode)
}

// word asks a four-letter word over a connection.
func (r *rig) word(m *rigMember, word string) string {
	r.t.Helper()
	c, err := net.Dial("tcp", m.addr)
	if err != nil {
		r.t.Fatal(err)
	}
	defer c.Close()
	if _, err := io.WriteString(c, word); err != nil {
		r.t.Fatal(err)
	}
	b, err := io.ReadAll(c)
	if err != nil {
		r.t.Fatal(err)
	}
	return string(b)
}

// ask sends one request to the admin port.
func (m *rigMember) ask(method, path, auth string, body io.Reader) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, path, body)
	r.RemoteAddr, r.Host = "127.0.0.1:4711", "localhost"
	if auth != "" {
		r.Header.Set("Authorization", auth)
	}
	w := httptest.NewRecorder()
	m.op.Handler().ServeHTTP(w, r)
	return w
}

func (m *rigMember) get(path string) string { return m.ask("GET", path, "", nil).Body.String() }

package adminprobe

import (
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/replica/admin"
)

const (
	session = 0x1234
	ourSrvr = "Zookeeper version: 3.9.5-gopherwood-dev\n"
	noMntr  = "mntr is not executed because it is not in the whitelist.\n"
)

// adminPort is a server's, with a status that the test fills in before the lookup.
type adminPort struct {
	*httptest.Server
	status admin.Status
}

func newAdminPort(t *testing.T, ensemble string, server uint16) *adminPort {
	p := &adminPort{status: admin.Status{Server: server, RaftID: "1", Ensemble: ensemble, Members: []admin.Member{{Server: server}}}}
	p.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") != "":
			t.Error("a lookup has sent credentials")
		case r.URL.Path == "/replica/status":
			_ = json.NewEncoder(w).Encode(&p.status)
		case r.URL.Path == historywire.PathSession:
			_ = json.NewEncoder(w).Encode(historywire.Session{Ensemble: ensemble, Known: ensemble == "ours" && r.FormValue("id") == "0x1234"})
		default:
			http.NotFound(w, r)
		}
	}))
	t.Cleanup(p.Close)
	return p
}

func (p *adminPort) port() int    { return p.Listener.Addr().(*net.TCPAddr).Port }
func (p *adminPort) mntr() string { return fmt.Sprintf("zk_admin_port\t%d\n", p.port()) }

// clientPort answers four-letter words, and returns its address.
func clientPort(t *testing.T, mntr, srvr string) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return answerWords(t, l, mntr, srvr)
}

func answerWords(t *testing.T, l net.Listener, mntr, srvr string) string {
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			word := make([]byte, 4)
			_, _ = io.ReadFull(c, word)
			_, _ = io.WriteString(c, map[string]string{"mntr": mntr, "srvr": srvr}[string(word)])
			c.Close()
		}
	}()
	return l.Addr().String()
}

func find(t *testing.T, o adminlookup.Options) (*adminlookup.Ensemble, error) {
	if o.AskPort == nil {
		o.AskPort = DefaultPort(0).Ask
	}
	o.Confirm, o.Timeout, o.HTTP = Session(session).Confirm, time.Minute, &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	return adminlookup.Find(t.Context(), o)
}

// TestAllMembers starts at one server. Of its fellows, one reports another ensemble's port.
func TestAllMembers(t *testing.T) {
	first, second, foreign := newAdminPort(t, "ours", 1), newAdminPort(t, "ours", 2), newAdminPort(t, "theirs", 3)
	var members []admin.Member
	for i, p := range []*adminPort{first, second, foreign} {
		members = append(members, admin.Member{Server: uint16(i + 1), PeerAddr: "peer:1", ClientAddr: clientPort(t, p.mntr(), ourSrvr)})
	}
	config := "server.2=peer:1:2:participant;" + members[1].ClientAddr
	members[1].ClientAddr = ""
	first.status.Members, second.status.Members = members, members
	e, err := find(t, adminlookup.Options{Servers: []string{members[0].ClientAddr}, Config: config})
	if err != nil || e.ID != "000000000000ours" || !slices.Equal(e.URLs(), []string{first.URL, second.URL}) {
		t.Fatalf("%+v, %v", e, err)
	}
	if len(e.Missing) != 1 || e.Missing[0].Server != 3 || !strings.Contains(e.Missing[0].Reason, "another ensemble") {
		t.Errorf("missing: %+v", e.Missing)
	}
}

func TestOneServer(t *testing.T) {
	ours, theirs := newAdminPort(t, "ours", 1), newAdminPort(t, "theirs", 1)
	at := func(mntr, srvr string) []string { return []string{clientPort(t, mntr, srvr)} }
	for name, tc := range map[string]struct {
		adminlookup.Options
		want error
	}{
		"mntr":                {adminlookup.Options{Servers: at(ours.mntr(), ourSrvr)}, nil},
		"default port":        {adminlookup.Options{Servers: at(noMntr, ourSrvr), AskPort: DefaultPort(ours.port()).Ask}, nil},
		"default port taken":  {adminlookup.Options{Servers: at(noMntr, ourSrvr), AskPort: DefaultPort(theirs.port()).Ask}, adminlookup.ErrForeign},
		"port mapped":         {adminlookup.Options{Servers: at(theirs.mntr(), ourSrvr)}, adminlookup.ErrForeign},
		"port mapped, hinted": {adminlookup.Options{Servers: at(theirs.mntr(), ourSrvr), Hints: []string{theirs.URL, ours.URL}}, nil},
		"given":               {adminlookup.Options{Servers: at(theirs.mntr(), ourSrvr), Only: []string{ours.Listener.Addr().String()}}, nil},
		"given wrongly":       {adminlookup.Options{Servers: at(ours.mntr(), ourSrvr), Only: []string{theirs.URL}}, adminlookup.ErrForeign},
		"ZooKeeper":           {adminlookup.Options{Servers: at(noMntr, "Zookeeper version: 3.9.5-abc\n"), AskPort: DefaultPort(ours.port()).Ask}, adminlookup.ErrZooKeeper},
	} {
		e, err := find(t, tc.Options)
		if !errors.Is(err, tc.want) || err == nil && !slices.Equal(e.URLs(), []string{ours.URL}) {
			t.Errorf("%s: %+v, %v; want %v", name, e, err, tc.want)
		}
		if err != nil && strings.Contains(err.Error(), "--admin") != errors.Is(err, adminlookup.ErrForeign) {
			t.Errorf("%s: the remedy is wrong: %v", name, err)
		}
	}
}

// secureClientPort is clientPort with TLS. It returns its address, and a client's configuration.
func secureClientPort(t *testing.T, mntr string) (string, *tls.Config) {
	web := httptest.NewTLSServer(nil) // for its certificate
	web.Close()
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: web.TLS.Certificates})
	if err != nil {
		t.Fatal(err)
	}
	return answerWords(t, l, mntr, ourSrvr), web.Client().Transport.(*http.Transport).TLSClientConfig
}

// TestAdvertisedPortsGetTheirOwnProtocol starts at a secure port. The second member's admin port is found only if its
// client port is asked in the right way.
func TestAdvertisedPortsGetTheirOwnProtocol(t *testing.T) {
	for _, advertisesSecure := range []bool{false, true} {
		ports := []*adminPort{newAdminPort(t, "ours", 1), newAdminPort(t, "ours", 2)}
		var o adminlookup.Options
		var members []admin.Member
		for i, p := range ports {
			addr, config := secureClientPort(t, p.mntr())
			if i == 0 {
				o.Servers, o.TLS = []string{addr}, config
			}
			if !advertisesSecure {
				addr = clientPort(t, p.mntr(), ourSrvr)
			}
			members = append(members, admin.Member{Server: uint16(i + 1), PeerAddr: "peer:1", ClientAddr: addr})
		}
		ports[0].status.Members, ports[1].status.Members = members, members
		e, err := find(t, o)
		if err != nil || !slices.Equal(e.URLs(), []string{ports[0].URL, ports[1].URL}) {
			t.Errorf("secure ports advertised: %v; found %+v, %v", advertisesSecure, e, err)
		}
	}
}

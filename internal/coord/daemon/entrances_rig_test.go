package daemon

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"log/slog"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/certtest"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica/admin"
)

// The ports that a rig's server is configured with. They really are free ports on loopback.
const (
	plainPort  = "2181"
	securePort = "2281"
	adminPort  = "8080"
)

// caller is a user of a rig's server. Each has a digest password, a SASL password and a certificate, and presents
// those that the configuration uses.
type caller struct {
	name   string
	remote bool
}

var (
	stranger  = caller{"stranger", true} // has invented its password, and has no certificate
	otherTeam = caller{"games", true}
	owner     = caller{"billing", true}
	operator  = caller{"super", true}
	hostRoot  = caller{"stranger", false} // is the server's user on its host
)

// rig is a standalone server that is assembled as in production.
type rig struct {
	t      *testing.T
	daemon *Daemon
	cfg    Config
	ca     *certtest.Authority
	ports  map[string]net.Listener
	remote atomic.Bool // new connections seem to come from another host
}

func newRig(t *testing.T, configure func(*rig, *Config)) *rig {
	r := &rig{t: t, ca: certtest.NewAuthority(t, "ca"), ports: map[string]net.Listener{}}
	dir := t.TempDir()
	r.cfg = Config{
		DataDir: filepath.Join(dir, "data"), AuditLog: filepath.Join(dir, "audit.log"), Log: slog.New(slog.DiscardHandler),
		Clients: ClientConfig{Plain: Address{Port: 2181}}, Names: NamesConfig{Roots: []catalog.Root{{Path: "/services"}}},
		Admin: AdminConfig{HTTP: HTTPPort{Address: Address{Port: 8080}}, Console: true, ConsoleWrite: true},
		Env:   Env{Listen: r.listen},
	}
	r.cfg.Server.ID, r.cfg.Server.HistoryExclude = 1, []string{"/vault/" + secretName + "/excluded"}
	r.cfg.Server.SuperDigest, _ = server.DigestID(operator.login(), "")
	r.cfg.Operator.FourLetterWords, r.cfg.Operator.Interval = []string{"*"}, 1
	configure(r, &r.cfg)
	var err error
	if r.daemon, err = Start(t.Context(), r.cfg); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.daemon.Close() })
	poll.Until(t, "the server serves", r.daemon.Server().IsServing)
	return r
}

func (c caller) login() string { return c.name + ":password" }

func requireSASL(r *rig, c *Config) {
	users := sasl.NewUsers()
	for _, who := range []caller{otherTeam, owner, operator} {
		r.must(nil, users.SetPassword(who.name, "password"))
	}
	c.Server.Security = server.Security{SASL: users.Mechanisms(), Enforce: []string{"sasl"}}
}

func requireCertificates(r *rig, c *Config) {
	c.Clients = ClientConfig{NoPlain: true, Secure: Address{Port: 2281}, TLS: r.source(r.ca, certs.ClientAuthNeed)}
}

// source is the server's certificate, with a CA for its clients.
func (r *rig) source(trusted *certtest.Authority, auth certs.ClientAuth) *certs.Source {
	dir := r.t.TempDir()
	source, err := certs.Open(certs.Options{
		Key:   certs.Store{File: r.ca.Issue(r.t, certtest.Leaf{Name: "server"}).File(r.t, dir, "server")},
		Trust: certs.Store{File: trusted.File(r.t, dir, "ca")}, ClientAuth: auth, Log: r.cfg.Log,
	})
	r.must(nil, err)
	r.t.Cleanup(source.Close)
	return source
}

func (r *rig) must(_ any, err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) listen(addr string) (net.Listener, error) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	configured, _ := net.ResolveTCPAddr("tcp", addr)
	_, port, _ := net.SplitHostPort(addr)
	r.ports[port] = l
	return rigListener{l, r, configured}, err
}

type rigListener struct {
	net.Listener
	r          *rig
	configured *net.TCPAddr
}

func (l rigListener) Addr() net.Addr { return l.configured }

func (l rigListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		switch {
		case err != nil || !l.r.remote.Load():
			return c, err
		case !l.configured.IP.IsLoopback():
			return remoteConn{c}, nil
		}
		c.Close()
	}
}

type remoteConn struct{ net.Conn }

func (remoteConn) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 4711} }
func (remoteConn) LocalAddr() net.Addr  { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1), Port: 4711} }

// tlsOf returns nil if the caller connects without TLS.
func (r *rig) tlsOf(who caller) *tls.Config {
	if r.cfg.Clients.TLS == nil || who.name == stranger.name {
		return nil
	}
	return r.tlsWith(r.ca.Issue(r.t, certtest.Leaf{Name: who.name}))
}

func (r *rig) tlsWith(pair *certtest.Pair) *tls.Config {
	config := &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "localhost"}
	config.RootCAs.AddCert(r.ca.Cert)
	config.Certificates = []tls.Certificate{{Certificate: [][]byte{pair.Cert.Raw}, PrivateKey: pair.Key}}
	return config
}

func (r *rig) usesSASL(who caller) bool {
	return len(r.cfg.Server.Security.SASL) > 0 && who.name != stranger.name
}

func (r *rig) clientAddr() string {
	if r.cfg.Clients.NoPlain {
		return r.ports[securePort].Addr().String()
	}
	return r.ports[plainPort].Addr().String()
}

// connect opens a session on the client port.
func (r *rig) connect(who caller) (*client.Client, error) {
	r.remote.Store(who.remote)
	o := client.Options{TLS: r.tlsOf(who), ConnectRounds: 1, Auth: []client.Auth{{Scheme: "digest", Auth: []byte(who.login())}}}
	if r.usesSASL(who) {
		o.SASL = &client.SASL{Mechanism: "SCRAM-SHA-256", User: who.name, Password: "password"}
	}
	c, err := client.Connect(context.Background(), r.clientAddr(), o)
	if err == nil {
		r.t.Cleanup(func() { _ = c.Close() })
	}
	return c, err
}

// word sends a four-letter word. It returns nothing if the connection is refused.
func (r *rig) word(who caller, word string) string {
	r.remote.Store(who.remote)
	c, err := net.Dial("tcp", r.clientAddr())
	r.must(nil, err)
	defer c.Close()
	if config := r.tlsOf(who); config != nil {
		c = tls.Client(c, config)
	}
	_, _ = io.WriteString(c, word)
	text, _ := io.ReadAll(c)
	return string(text)
}

// request sends "METHOD TARGET" to the admin port, with all of the caller's credentials.
func (r *rig) request(who caller, request, body string) (status int, text string) {
	credentials := []string{"digest " + who.login()}
	if r.usesSASL(who) {
		credentials = append(credentials, "sasl "+who.login())
	}
	r.remote.Store(who.remote)
	return r.send(r.tlsOf(who), request, body, http.Header{"Authorization": credentials})
}

func (r *rig) send(config *tls.Config, request, body string, header http.Header) (status int, text string) {
	r.t.Helper()
	method, target, _ := strings.Cut(request, " ")
	base := "http://" + r.ports[adminPort].Addr().String()
	if config != nil {
		base = strings.Replace(base, "http", "https", 1)
	}
	req, err := http.NewRequest(method, base+target, strings.NewReader(body))
	r.must(nil, err)
	req.Header = header
	req.Header.Set(admin.Header, "1")
	req.Header.Set("Content-Type", "application/json")
	if strings.HasPrefix(target, "/ui/") {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	r.must(nil, err)
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	r.must(nil, err)
	return resp.StatusCode, string(b)
}

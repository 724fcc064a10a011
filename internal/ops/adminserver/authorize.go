package adminserver

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"

	"gopherwood/internal/state/leadership"
	"gopherwood/internal/state/tree"
	"gopherwood/replica/admin"
	"gopherwood/zk"
)

// Authorize says whether a request to the replica's admin endpoint (package replica/admin), which is on the admin port
// too, may pass. Requests from this machine may, so that an operator on it needs no password. Others need an identity,
// as the commands snapshot and restore do: one with all permissions on the root to read the state, and one that may
// write /zookeeper/config, as for reconfig, to change something.
func (o *Operator) Authorize(r *http.Request) error {
	if admin.FromHere(r) {
		return nil
	}
	c := &call{request: r}
	if !o.mayAll(c) {
		return fmt.Errorf("%v: a request from another machine has to prove an identity that the root's ACL gives all permissions (--auth)", c.err)
	}
	if r.Method == http.MethodGet || o.permits(leadership.ConfigPath, zk.PermWrite, o.identities(r)) {
		return nil
	}
	return errors.New("a request from another machine that changes the ensemble has to prove an identity that may write /zookeeper/config, as for reconfig (--auth)")
}

// mayAll says whether a request proves an identity that the root's ACL gives every permission
// (Commands.handleAuthorization); otherwise it has the answer in c.
func (o *Operator) mayAll(c *call) bool {
	if c.request.Header.Get("Authorization") == "" {
		c.fail(http.StatusUnauthorized, "Auth info is missing for the command")
		return false
	}
	ids := o.identities(c.request)
	if len(ids) == 0 {
		o.authFails.Add(1)
		c.fail(http.StatusUnauthorized, "Not authenticated")
		return false
	}
	if !o.permits("/", zk.PermAll, ids) {
		c.fail(http.StatusForbidden, "Not authorized")
		return false
	}
	return true
}

func (o *Operator) permits(path string, perms zk.Perms, ids []zk.ID) (may bool) {
	o.srv.Read(func(t *tree.Tree) { may = t.Permits(path, perms, ids) })
	return may
}

// Visitor is who a request comes from if it need not prove anything: its address first, then what its certificate and an Authorization
// header prove, if it has any.
func (o *Operator) Visitor(r *http.Request) []zk.ID {
	ids := []zk.ID{{Scheme: "ip", ID: o.host(r)}}
	if proved, ok := o.srv.Identities("x509", "", r.TLS); ok {
		ids = append(ids, proved...)
	}
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if proved, ok := o.srv.Identities(scheme, secret, nil); ok {
		ids = append(ids, proved...)
	}
	return ids
}

// host is the address that a request comes from; "": it has none.
func (o *Operator) host(r *http.Request) string {
	host, _, _ := net.SplitHostPort(r.RemoteAddr)
	if first, _, _ := strings.Cut(r.Header.Get("X-Forwarded-For"), ","); o.cfg.ForwardedFor && first != "" {
		return strings.TrimSpace(first)
	}
	return host
}

// identities is who a request comes from: its address, and what the header "Authorization: SCHEME SECRET" proves. Nil:
// it proves nothing.
func (o *Operator) identities(r *http.Request) []zk.ID {
	host := o.host(r)
	scheme, secret, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	proved, ok := o.srv.Identities(scheme, secret, r.TLS)
	if !ok || host == "" {
		return nil
	}
	return append([]zk.ID{{Scheme: "ip", ID: host}}, proved...)
}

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

// Authorize says whether a request may export the state (GET) or change the ensemble. Root and the server's own user may
// on its machine, so that an operator there needs no password. Others need an identity, as the commands snapshot and
// restore do.
func (o *Operator) Authorize(r *http.Request) error {
	switch {
	case admin.FromOwner(r):
		return nil
	case r.Method == http.MethodGet || r.Method == http.MethodHead:
		return o.mayExport(r)
	}
	return o.mayChange(r)
}

// strangers are those who have to prove an identity.
const strangers = "a request from another machine, or from a user other than root and the server's own,"

// mayRead wants an identity if the client port does.
func (o *Operator) mayRead(r *http.Request) error {
	if _, admitted := o.srv.Entitled(o.Visitor(r)); admitted {
		return nil
	}
	if _, admitted := o.srv.Entitled(o.identities(r)); admitted || admin.FromOwner(r) {
		return nil
	}
	return errors.New("authentication is enforced: " + strangers + ` needs a client certificate, or the header "Authorization: SCHEME USER:PASSWORD", of an enforced scheme`)
}

// mayExport wants admin.snapshot.enabled, and an identity with all permissions on the root.
func (o *Operator) mayExport(r *http.Request) error {
	if o.cfg.NoSnapshot {
		return errors.New("admin.snapshot.enabled=false forbids exporting data; run the command on the server's machine, as root or as the server's user")
	}
	return o.ownsRoot(r)
}

// mayChange wants an identity with all permissions on the root that may write /zookeeper/config, as for reconfig.
func (o *Operator) mayChange(r *http.Request) error {
	if err := o.ownsRoot(r); err != nil || o.permits(leadership.ConfigPath, zk.PermWrite, o.identities(r)) {
		return err
	}
	return errors.New(strangers + " that changes the ensemble must authenticate as an identity that may write /zookeeper/config, as for reconfig (--auth)")
}

// mayArchive guards the unredacted history. Permissions on the root are not enough: by default everybody has them.
func (o *Operator) mayArchive(r *http.Request) error {
	switch {
	case admin.FromOwner(r):
		return nil
	case o.cfg.NoSnapshot:
		return o.mayExport(r)
	case o.ownsRoot(r) != nil || !o.permits(leadership.ConfigPath, zk.PermWrite, o.identities(r)):
		return errors.New(strangers + " that exports the history must authenticate as an identity with all permissions in the root's ACL that may write /zookeeper/config, as for reconfig (--auth)")
	}
	return nil
}

func (o *Operator) ownsRoot(r *http.Request) error {
	c := &call{request: r}
	if !o.mayAll(c) {
		return fmt.Errorf("%v: %s must authenticate as an identity with all permissions in the root's ACL (--auth)", c.err, strangers)
	}
	return nil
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
	if _, admitted := o.srv.Entitled(ids); !admitted {
		o.authFails.Add(1)
		c.fail(http.StatusUnauthorized, "Not authenticated by a scheme in enforce.auth.schemes")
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

// identities is who a request comes from: its address, and what the headers "Authorization: SCHEME SECRET" prove. Nil:
// it proves nothing.
func (o *Operator) identities(r *http.Request) []zk.ID {
	host := o.host(r)
	proved, err := o.proved(r)
	if err != nil || host == "" || r.Header.Get("Authorization") == "" {
		return nil
	}
	return append([]zk.ID{{Scheme: "ip", ID: host}}, proved...)
}

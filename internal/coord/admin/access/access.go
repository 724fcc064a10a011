// Package access decides what a caller may do through any entrance of a server other than a client's session: the admin
// port's routes, the console, the feeds and the four-letter words.
//
// The rule is that no entrance gives more than the client port. Decide is a pure function. Package adminserver describes
// each request to it, and the tree's ACLs then apply to each znode, with the identities that Identities returns.
package access

import (
	"net/netip"
	"slices"

	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/zk"
)

// Action is what a request asks for.
type Action int

const (
	// Probe is a health check or a scrape of the metrics.
	Probe Action = iota + 1
	// Status shows the state of the server, and no znode's value. A path is shown only to a caller who could list it.
	Status
	// Read reads or changes znodes as a client does, subject to their ACLs.
	Read
	// Discover shows what all clients may know, such as the published services.
	Discover
	// Export copies the whole tree, or a part of the Raft log.
	Export
	// Archive copies the history without regard to ACLs.
	Archive
	// Restore replaces the whole tree.
	Restore
	// Manage changes the ensemble: its members, its files or its migration.
	Manage
	// Evict ends a session, which deletes its ephemeral znodes.
	Evict
)

// Caller is what is known about the sender of a request.
type Caller struct {
	// IDs are the caller's address, followed by the identities of its credentials. Any digest password yields one.
	IDs []zk.ID
	// Owner is the name of the local user, if that is root or the server's user. They can read the data directory.
	Owner string

	OnHost      bool       // the connection comes from the server's host
	Proxied     bool       // a proxy has forwarded the request
	Via         netip.Addr // the server's address that the connection has reached
	TLS         bool       // the request was encrypted on the network
	Certificate bool       // the client port would accept the caller's certificate
}

// ClientPort is what one of the server's client ports requires.
type ClientPort struct {
	Addr             netip.Addr // where it is bound; unspecified or invalid for all interfaces
	NeedsTLS         bool
	NeedsCertificate bool
}

// Policy is the server's configuration, with the ACLs that govern the whole tree.
type Policy struct {
	Ports     []ClientPort // none: as one open port
	Schemes   []string     // a client needs an identity of one of these, if there are any
	SkipACL   bool
	NoExports bool               // only the owner may export
	Blocked   func([]zk.ID) bool // nil: nobody is

	Builtin   tree.BuiltinACLs
	Protected bool // what an export would contain has ACLs, apart from the built-in znodes
}

// Decide returns nil if the caller may take the action, and otherwise a *Refusal.
func Decide(c *Caller, a Action, p *Policy) error {
	switch {
	case a == Probe || a == Status:
		return nil
	case a == Read:
		return p.admit(c)
	case c.Owner != "":
		return nil
	case a == Manage:
		return p.mayManage(c)
	case (a == Export || a == Archive) && p.NoExports:
		return errNoExports
	}
	if err := p.admit(c); err != nil {
		return err
	}
	switch {
	case a == Discover || p.isOperator(c):
		return nil
	case a == Evict:
		return p.mayManage(c)
	case a == Export && (p.SkipACL || !p.Protected && p.Builtin.HideNothing(&state.TreeOptions, c.IDs)):
		return nil
	case a == Export:
		return errProtected
	}
	return errNoOperator
}

// Identities returns those with which the ACLs are checked for a caller that may Read.
func Identities(c *Caller, p *Policy) []zk.ID {
	if p.SkipACL {
		return append(slices.Clip(c.IDs), zk.ID{Scheme: tree.SchemeSuper})
	}
	return c.IDs
}

// admit returns nil if the caller could have a session on one of the client ports.
func (p *Policy) admit(c *Caller) (refusal error) {
	if p.Blocked != nil && p.Blocked(c.IDs) {
		return errBlocked
	}
	for _, port := range p.Ports {
		err := port.admit(c)
		if err == nil {
			return p.checkLogin(c)
		}
		if refusal == nil || refusal == errAddress { // a port that it reaches explains more
			refusal = err
		}
	}
	if refusal != nil {
		return refusal
	}
	return p.checkLogin(c)
}

func (port ClientPort) admit(c *Caller) error {
	local := c.OnHost && !c.Proxied
	switch {
	case port.Addr.IsLoopback() && !local:
		return errAddress
	case port.Addr.IsValid() && !port.Addr.IsUnspecified() && port.Addr != c.Via && !c.OnHost:
		return errAddress
	case port.NeedsCertificate && !c.Certificate:
		return errCertificate
	case port.NeedsTLS && !c.TLS && !local:
		return errTLS
	}
	return nil
}

func (p *Policy) checkLogin(c *Caller) error {
	enforced := func(id zk.ID) bool { return slices.Contains(p.Schemes, id.Scheme) }
	if len(p.Schemes) > 0 && !slices.ContainsFunc(c.IDs, enforced) {
		return errLogin
	}
	return nil
}

// mayManage applies the ACLs of a reconfig. It does not ask how the caller has connected, as no znode is shown.
func (p *Policy) mayManage(c *Caller) error {
	if err := p.checkLogin(c); err != nil {
		return err
	}
	if !p.mayReconfigure(c, p.Builtin.Config) {
		return errNoOperator
	}
	return nil
}

// isOperator reports whether a checked credential has the rights of a reconfig. The root's ACL can't decide that alone:
// by default, anybody can change it.
func (p *Policy) isOperator(c *Caller) bool {
	named := slices.DeleteFunc(slices.Clone(p.Builtin.Config), func(a zk.ACL) bool {
		return a.ID.Scheme == "world" || a.ID.Scheme == "ip"
	})
	return p.mayReconfigure(c, append(named, zk.ACL{})) // an empty list would grant everything
}

func (p *Policy) mayReconfigure(c *Caller, config []zk.ACL) bool {
	return state.TreeOptions.GrantsAll(p.Builtin.Root, c.IDs) && state.TreeOptions.Grants(config, zk.PermWrite, c.IDs)
}

package adminserver

import (
	"errors"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/audit"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/replica/admin"
)

// Gate puts the requests of one server before access.Decide. It is safe for concurrent use.
type Gate struct {
	cfg *Config
	srv *server.Server

	passwords passwords
	archivers recentArchivers
	authFails atomic.Int64 // requests with an identity that was not proved
}

// Policy returns the server's settings and ACLs as they are now.
func (g *Gate) Policy() *access.Policy {
	p, _ := g.policy()
	return p
}

func (g *Gate) policy() (p *access.Policy, protection tree.Protection) {
	g.srv.Read(func(t *tree.Tree) { protection = tree.ProtectionOf(t) })
	security := g.srv.Config().Security
	return &access.Policy{
		Ports: g.cfg.ClientPorts(), Schemes: security.Enforce, SkipACL: security.SkipACL, NoExports: g.cfg.NoSnapshot,
		Builtin: protection.Builtin, Protected: protection.Now, Blocked: g.srv.Blocks.Covers,
	}, protection
}

// policyFor returns the policy for one request. The Raft log has the past: entries that the server has not seen applied
// since it has started may be about znodes that were protected.
func (g *Gate) policyFor(r *http.Request) *access.Policy {
	p, past := g.policy()
	if rep := g.srv.Replica(); r.URL.Path == admin.Prefix+"log" && rep != nil {
		from, _ := strconv.ParseUint(r.URL.Query().Get("from"), 10, 64) // 0: from the first one
		p.Protected = p.Protected || past.Earlier || past.Loaded && from <= rep.Status().SnapshotIndex
	}
	return p
}

// Check returns the sender of a request, and an error unless it may take an action.
func (g *Gate) Check(r *http.Request, a access.Action) (*access.Caller, error) {
	c, invalid := g.Caller(r)
	if invalid != nil && a == access.Read {
		return c, invalid
	}
	p := g.policyFor(r)
	err := access.Decide(c, a, p)
	if a == access.Read || a == access.Discover && err == nil { // the owner would get no more, and is not audited
		return c, err
	}
	c.Owner = g.owner(r, c)
	if err = access.Decide(c, a, p); err != nil && invalid != nil {
		return c, invalid
	}
	return c, err
}

// Paths returns those that the answer to a request for the status may show.
func (g *Gate) Paths(r *http.Request) access.Paths {
	c, _ := g.Caller(r) // invalid credentials count as none
	p := g.Policy()
	if access.Decide(c, access.Export, p) != nil {
		c.Owner = g.owner(r, c)
	}
	return access.StatusPaths(c, p)
}

// NeedsLogin reports whether an error of Check is about the caller's credentials, and not about its rights.
func NeedsLogin(err error) bool {
	refusal, ok := errors.AsType[*access.Refusal](err)
	return !ok || refusal.NeedsLogin
}

// admitCommand checks a command of ZooKeeper's AdminServer that needs an identity, and has the answer in c if it is
// refused. Such a command also needs what ZooKeeper asks for: a header, and all permissions on the root. The owner
// needs those only if it presents a password.
func (g *Gate) admitCommand(c *call, a access.Action) bool {
	r, p := c.request, g.Policy()
	caller, invalid := g.Caller(r)
	c.caller = caller
	// A job that restores with its own password has perhaps been given the wrong address, so its host does not count.
	offersPassword := len(caller.IDs) > 1 && !caller.Certificate
	if a != access.Restore || !offersPassword || !p.Protected {
		caller.Owner = g.owner(r, caller)
	}
	switch err := access.Decide(caller, a, p); {
	case r.Header.Get("Authorization") == "":
		c.fail(http.StatusUnauthorized, "Auth info is missing for the command")
	case invalid != nil:
		c.fail(http.StatusUnauthorized, "Not authenticated")
	case err != nil && NeedsLogin(err):
		g.authFails.Add(1)
		c.fail(http.StatusUnauthorized, "Not authenticated: "+err.Error())
	case (caller.Owner == "" || offersPassword) && !state.TreeOptions.GrantsAll(p.Builtin.Root, caller.IDs):
		c.fail(http.StatusForbidden, "Not authorized")
	case err != nil:
		c.fail(http.StatusForbidden, "Not authorized: "+err.Error())
	default:
		return true
	}
	return false
}

// audit writes the line of an operator's request, or of an attempt at one.
func (g *Gate) audit(r *http.Request, c *access.Caller, a access.Action, succeeded bool) {
	log := g.srv.Config().Audit
	if log == nil {
		return
	}
	e := audit.Event{
		User: server.AuditUsers(c.IDs), IP: c.IDs[0].ID, Request: r.Method + " " + r.URL.RequestURI(), Result: audit.Failure,
		Operation: map[access.Action]string{
			access.Export: audit.OpExport, access.Archive: audit.OpExport, access.Restore: audit.OpRestore,
			access.Manage: audit.OpManage, access.Evict: audit.OpManage,
		}[a],
	}
	if c.Owner != "" {
		e.User = strings.TrimPrefix(e.User+",local:"+c.Owner, ",")
	}
	if succeeded {
		e.Result = audit.Success
	}
	if a != access.Archive || g.archivers.isNew(e.User+" "+string(e.Result)) {
		log.Add(&e)
	}
}

// recentArchivers keeps the audit log to one line per archiveAuditPeriod for an archiver, which asks after every write.
type recentArchivers struct {
	mu    sync.Mutex // guards the rest
	seen  map[string]bool
	since time.Time
}

func (a *recentArchivers) isNew(key string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	if time.Since(a.since) > archiveAuditPeriod || len(a.seen) > maxArchivers {
		a.seen, a.since = map[string]bool{}, time.Now()
	}
	known := a.seen[key]
	a.seen[key] = true
	return !known
}

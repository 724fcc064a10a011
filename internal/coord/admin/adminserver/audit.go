package adminserver

import (
	"net/http"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/audit"
)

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

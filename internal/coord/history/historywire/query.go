// Package historywire is the HTTP encoding of the history routes of the admin port, for both the server and its clients:
// queries, pages, errors and revivals. docs/reference/http-api.md specifies it.
//
// Credentials are the admin port's: a client certificate, or the header "Authorization: SCHEME SECRET", which may be
// repeated for several identities.
package historywire

import (
	"maps"
	"math"
	"net/url"
	"slices"
	"time"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// The routes.
const (
	PathChanges = "/history"         // GET with a Query; returns a page
	PathExport  = "/history/export"  // the same, unredacted
	PathZxid    = "/history/zxid"    // GET with ZxidValues; returns Resolved
	PathStatus  = "/history/status"  // GET; returns change.Status
	PathSession = "/history/session" // GET with SessionValues; returns Session. It needs no credentials, and no history
	PathACL     = "/history/acl"     // GET with the parameter path; returns a change.Node with only its present ACL
	PathPurge   = "/history/purge"   // POST with PurgeValues; returns change.Status
	PathRevive  = "/history/revive"  // POST with ReviveValues and a batch of revivals; returns ReviveResult
)

// Now is the time "now" in a request. It is later than any stamp, so after a read barrier it covers every acknowledged
// write, whatever the clocks of the client, the server and the leader say.
var Now = time.UnixMilli(math.MaxInt64)

// Query asks for a page. With neither HasAfter nor Since, the page begins with the server's newest interval.
type Query struct {
	change.Filter
	After    int64 // the cursor, if HasAfter
	HasAfter bool
	Since    time.Time     // the cursor is the last zxid stamped at or before it
	Until    int64         // the last zxid wanted; 0: none
	Wait     time.Duration // how long to wait for a selected change; the server shortens it to MaxWait
	Ensemble string        // the ensemble that the cursor belongs to; another one answers with a reset
	Sync     bool          // include all writes that were acknowledged before the request
}

// Values encodes q.
func (q Query) Values() url.Values {
	v := url.Values{"path": {q.Path}}
	set := func(given bool, name, value string) {
		if given {
			v.Set(name, value)
		}
	}
	set(q.Scope == change.ScopeSubtree, "recursive", "1")
	set(q.Scope == change.ScopeChildren, "children", "1")
	set(q.Op != 0, "op", q.Op.String())
	set(q.HasAfter, "after", change.Hex(q.After).String())
	set(!q.Since.IsZero(), "since", formatTime(q.Since))
	set(q.Until != 0, "until", change.Hex(q.Until).String())
	set(q.Wait > 0, "wait", q.Wait.String())
	set(q.Ensemble != "", "ensemble", q.Ensemble)
	set(q.Sync, "sync", "1")
	return v
}

// ParseQuery decodes a URL's query string. Relative times count from now. Its errors, like those of all Parse functions,
// are an *Error with CodeBadRequest.
func ParseQuery(raw string, now time.Time) (Query, error) {
	p := newParams(raw, "path", "recursive", "children", "op", "after", "since", "until", "wait", "ensemble", "sync")
	p.require("path")
	q := Query{
		After: p.zxid("after"), HasAfter: p.Has("after"), Since: p.time("since", now), Until: p.zxid("until"),
		Wait: p.duration("wait"), Ensemble: p.Get("ensemble"), Sync: p.flag("sync"),
	}
	q.Path, q.Sync = p.Get("path"), q.Sync || q.Since.Equal(Now)
	p.check("path", zk.ValidatePath(q.Path))
	if p.Has("op") {
		p.check("op", q.Op.UnmarshalText([]byte(p.Get("op"))))
	}
	switch recursive, children := p.flag("recursive"), p.flag("children"); {
	case recursive && children:
		p.fail("recursive and children exclude each other")
	case recursive:
		q.Scope = change.ScopeSubtree
	case children:
		q.Scope = change.ScopeChildren
	}
	switch {
	case q.HasAfter && p.Has("since"):
		p.fail("after and since exclude each other")
	case p.Has("until") && q.Until == 0:
		p.fail("until: must be above 0")
	case q.Until != 0 && q.Until < q.After:
		p.fail("until: must not be below after")
	}
	return q, p.err
}

// Resolved is the last zxid stamped at or before a time.
type Resolved struct {
	Zxid     change.Hex `json:"zxid"`
	Ensemble string     `json:"ensemble"`
}

// ZxidValues encodes a request to PathZxid.
func ZxidValues(t time.Time) url.Values { return url.Values{"time": {formatTime(t)}} }

// ParseZxid decodes a request to PathZxid.
func ParseZxid(raw string, now time.Time) (time.Time, error) { return parseOnlyTime(raw, "time", now) }

// Session says whether a session is the ensemble's. A client learns from it that an admin port and a ZooKeeper connection
// lead to the same ensemble.
type Session struct {
	Ensemble string `json:"ensemble"`
	Known    bool   `json:"known"`
}

// SessionValues encodes a request to PathSession.
func SessionValues(id int64) url.Values { return url.Values{"id": {change.Hex(id).String()}} }

// ParseSession decodes a request to PathSession.
func ParseSession(raw string) (int64, error) {
	p := newParams(raw, "id")
	p.require("id")
	var id change.Hex
	p.check("id", id.UnmarshalText([]byte(p.Get("id"))))
	return int64(id), p.err
}

// PurgeValues encodes a request to PathPurge.
func PurgeValues(before time.Time) url.Values { return url.Values{"before": {formatTime(before)}} }

// ParsePurge decodes a request to PathPurge. It rejects a time in the future, which is most likely mistyped.
func ParsePurge(raw string, now time.Time) (before time.Time, err error) {
	before, err = parseOnlyTime(raw, "before", now)
	if err == nil && !before.Equal(Now) && before.Sub(now) > ClockSlack {
		err = Errorf(CodeBadRequest, `before: %s is in the future on this server; to purge everything, use "now"`, formatTime(before))
	}
	return before, err
}

// ParseStatus checks a request to PathStatus, which has no parameters.
func ParseStatus(raw string) error { return newParams(raw).err }

func parseOnlyTime(raw, name string, now time.Time) (time.Time, error) {
	p := newParams(raw, name)
	p.require(name)
	t := p.time(name, now)
	return t, p.err
}

func formatTime(t time.Time) string {
	if t.Equal(Now) {
		return "now"
	}
	return change.Millis(t.UnixMilli()).String()
}

// params reads a query string and keeps the first error.
type params struct {
	url.Values
	err error
}

func newParams(raw string, known ...string) *params {
	v, err := url.ParseQuery(raw)
	p := &params{Values: v}
	p.check("query string", err)
	for _, name := range slices.Sorted(maps.Keys(v)) {
		switch {
		case !slices.Contains(known, name):
			p.fail("unknown parameter %.40q; this route takes %v", name, known)
		case len(v[name]) > 1:
			p.fail("%s: given more than once", name)
		}
	}
	return p
}

func (p *params) fail(format string, args ...any) {
	if p.err == nil {
		p.err = Errorf(CodeBadRequest, format, args...)
	}
}

func (p *params) check(name string, err error) {
	if err != nil {
		p.fail("%s: %.200v", name, err)
	}
}

func (p *params) require(name string) {
	if p.Get(name) == "" {
		p.fail("the parameter %s is required", name)
	}
}

func (p *params) flag(name string) bool {
	switch text := p.Get(name); {
	case text == "1" || text == "true":
		return true
	case p.Has(name) && text != "0" && text != "false":
		p.fail("%s: must be 1 or 0, not %.40q", name, text)
	}
	return false
}

func (p *params) zxid(name string) int64 {
	var z change.Hex
	if p.Has(name) {
		p.check(name, z.UnmarshalText([]byte(p.Get(name))))
	}
	if z < 0 {
		p.fail("%s: %v is too large for a zxid", name, z)
	}
	return int64(z)
}

func (p *params) duration(name string) time.Duration {
	if !p.Has(name) {
		return 0
	}
	d, err := time.ParseDuration(p.Get(name))
	if err != nil || d < 0 {
		p.fail("%s: %.40q is not a duration such as 30s", name, p.Get(name))
	}
	return d
}

func (p *params) time(name string, now time.Time) time.Time {
	if !p.Has(name) {
		return time.Time{}
	}
	m, err := change.ParseMoment(p.Get(name), now)
	switch {
	case err != nil:
		p.check(name, err)
	case m.IsNow:
		return Now
	case !m.IsTime || m.Time.UnixMilli() <= 0:
		p.fail("%s: %.40q is not a time after 1970, such as 10m, 7d or 2026-01-02T14:30:00Z", name, p.Get(name))
	}
	return m.Time
}

package adminserver

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/migration"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// runPreflight answers POST /migration/preflight.
func (o *Operator) runPreflight(r *http.Request) (any, error) {
	m := o.srv.Migration()
	_, state, _ := m.Following()
	_, source, _ := m.Standby()
	method := preflight.Method(r.URL.Query().Get("method"))
	gone, err := goneIn(r)
	switch {
	case err != nil:
		return nil, err
	case !slices.Contains([]preflight.Method{preflight.ByReconfig, preflight.ByStopping, preflight.Back}, method):
		return nil, errors.New("method is not reconfig, stopping or back")
	case method == preflight.ByReconfig && !state.Joining && !state.Elected:
		return nil, errors.New("the old servers can't connect here before /migration/join")
	case state.Source != "":
		source = state.Source
	}
	check := &preflight.Check{
		Method: method, ID: o.limits.ID, Leads: o.srv.IsLeading(), Settings: o.preflightSettings(),
		Gone: gone, Closed: o.limits.StandbyDoor.Closed,
		Old: member.ParseContacts(source), Own: migration.LinesAfter(source, o.srv.Configured())[m.NumberThere()],
		Configured: o.srv.Configured(), Members: o.memberIDs(), Network: o.cfg.Network,
		AskToCall: m.OldServers().AskToCall, CheckMembers: o.checkMembers, Walk: o.walk,
		HasSession: o.hasSession, CanAuthenticate: o.canProve,
	}
	return check.Run(r.Context()), nil
}

// goneIn are the old servers that a request declares gone.
func goneIn(r *http.Request) (map[uint64]bool, error) {
	gone := make(map[uint64]bool)
	for text := range strings.FieldsFuncSeq(r.URL.Query().Get("gone"), func(c rune) bool { return c == ',' }) {
		id, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, errors.New("gone is not a list of ZooKeeper's server IDs, such as 1,2")
		}
		gone[id] = true
	}
	return gone, nil
}

// memberIDs are those of the voters and observers, in order.
func (o *Operator) memberIDs() []uint64 {
	ids := map[uint64]bool{}
	for _, m := range o.raftStatus().Members {
		if !m.Learner || m.Observer {
			ids[member.Number(m.ServerID)] = true
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

func (o *Operator) preflightSettings() preflight.Settings {
	c := &o.limits
	return preflight.Settings{
		SkipACL: c.Security.SkipACL, MaxBuffer: c.MaxFrame, MinSessionMs: c.MinSessionTimeoutMs, MaxSessionMs: c.MaxSessionTimeoutMs,
		MaxPerIP: c.MaxConnsPerIP, SuperUser: c.SuperDigest != "", SASL: len(c.Security.SASL) > 0, TLS: o.cfg.ClientTLS != nil,
		EnforceQuota: c.EnforceQuota, InitMs: c.StandbyDoor.InitTimeout().Milliseconds(),
	}
}

func (o *Operator) canProve(scheme string) bool {
	switch scheme {
	case "sasl":
		return len(o.limits.Security.SASL) > 0
	case "x509":
		return o.cfg.ClientTLS != nil
	case "digest":
		return !o.limits.Security.NoDigest
	}
	return server.KnowsScheme(scheme)
}

func (o *Operator) checkMembers() error {
	f, err := o.srv.Migration().Follower()
	if err != nil {
		return err
	}
	return f.CheckMembers()
}

func (o *Operator) walk(to tree.ForeignSink) error {
	v, done := o.srv.TakeView()
	defer done()
	return v.Foreign(to)
}

func (o *Operator) hasSession(id int64) (has bool, err error) {
	if err := server.ReadBarrier(o.srv, preflightBarrier); err != nil {
		return false, fmt.Errorf("catching up with ZooKeeper: %w", err)
	}
	o.srv.Read(func(t *tree.Tree) { _, has = t.Session(id) })
	return has, nil
}

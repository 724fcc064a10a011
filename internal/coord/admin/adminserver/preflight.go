package adminserver

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// preflighter answers POST /migration/preflight.
type preflighter struct{ *Operator }

// ServeHTTP implements http.Handler.
func (p preflighter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !p.admitStep(w, r) {
		return
	}
	check, err := p.newCheck(r)
	if err != nil {
		answerJSON(w, http.StatusConflict, admin.Error{Text: err.Error()})
		return
	}
	answerJSON(w, http.StatusOK, check.Run(r.Context()))
}

func (p preflighter) newCheck(r *http.Request) (*preflight.Check, error) {
	m := p.srv.Migration()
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
	return &preflight.Check{
		Method: method, ID: p.limits.ID, Leads: p.srv.IsLeading(), Settings: p.settings(), Gone: gone, Closed: p.limits.StandbyDoor.Closed,
		Old: member.ParseContacts(source), Own: server.LinesAfter(source, p.srv.Configured())[m.NumberThere()],
		Configured: p.srv.Configured(), Members: p.memberIDs(), Network: p.cfg.Network,
		AskToCall: m.OldServers().AskToCall, CheckMembers: p.checkMembers, Walk: p.walk, HasSession: p.hasSession, CanAuthenticate: p.canProve,
	}, nil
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
func (p preflighter) memberIDs() []uint64 {
	ids := map[uint64]bool{}
	if rep := p.srv.Replica(); rep != nil {
		for _, m := range rep.Status().Members {
			if !m.Learner || m.Observer {
				ids[member.Number(m.ServerID)] = true
			}
		}
	}
	return slices.Sorted(maps.Keys(ids))
}

func (p preflighter) settings() preflight.Settings {
	c := &p.limits
	return preflight.Settings{
		SkipACL: c.Security.SkipACL, MaxBuffer: c.MaxFrame, MinSessionMs: c.MinSessionTimeoutMs, MaxSessionMs: c.MaxSessionTimeoutMs,
		MaxPerIP: c.MaxConnsPerIP, SuperUser: c.SuperDigest != "", SASL: len(c.Security.SASL) > 0, TLS: p.cfg.ClientTLS != nil,
		EnforceQuota: c.EnforceQuota, InitMs: c.StandbyDoor.InitTimeout().Milliseconds(),
	}
}

func (p preflighter) canProve(scheme string) bool {
	switch scheme {
	case "sasl":
		return len(p.limits.Security.SASL) > 0
	case "x509":
		return p.cfg.ClientTLS != nil
	case "digest":
		return !p.limits.Security.NoDigest
	}
	return server.KnowsScheme(scheme)
}

func (p preflighter) checkMembers() error {
	f, err := p.srv.Migration().Follower()
	if err != nil {
		return err
	}
	return f.CheckMembers()
}

func (p preflighter) walk(to tree.ForeignSink) error {
	v, done := p.srv.Migration().View()
	defer done()
	return v.Foreign(to)
}

func (p preflighter) hasSession(id int64) (has bool, err error) {
	if err := server.ReadBarrier(p.srv, preflightBarrier); err != nil {
		return false, fmt.Errorf("catching up with ZooKeeper: %w", err)
	}
	p.srv.Read(func(t *tree.Tree) { _, has = t.Session(id) })
	return has, nil
}

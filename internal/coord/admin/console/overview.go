package console

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	checks "gopherwood/internal/coord/admin/health"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/meter"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
)

// overviewView says whether the ensemble is well.
type overviewView struct {
	Halted           bool // nobody leads
	Waiting          bool // for the first answer of a member
	Errors, Warnings int
	Findings         []doctor.Finding
	Notes            []doctor.Finding // what could not be checked from this server
	Unknown          string           // why it can't be said
	Servers          []serverRow
	Rate             float64                // requests a second of all that say it; -1: none does yet
	Move             *adminserver.Migration // nil: none is under way
	Account          *server.Account
	Graphs           *graphsView
	History          string   // how far back it reaches on this server
	Observed         []uint64 // the servers that Top covers
	Top              metrics.Top
	Exists           map[string]bool // whether a prefix in Top is a znode; that of sequential ones is not
	Slow             []slowRow
}

// serverRow is a member.
type serverRow struct {
	ID          uint64
	Self        bool
	Console     string // address of its pages; "": this one's, or not known
	Addr        string
	Role        string
	Leads       bool
	LeadsFor    string
	State       string // what is the matter; "": nothing
	Note        string // why it says nothing, though nothing may be the matter
	Asked       bool   // it has answered
	Lag         int64  // entries; -1: not known
	Rate        float64
	AvgMs       float64
	Connections int64
	Version     string
	Seen        *admin.Member // by this server
}

type slowRow struct {
	metrics.SlowRequest
	Hidden bool // whoever looks may not know its path
}

func (c *Console) overview(v *visit) (any, error) {
	view := &overviewView{Account: c.Server.Account(), Rate: -1}
	rep, _ := c.Server.Replica().(*replica.Replica)
	if rep == nil {
		view.Unknown = "This server is still loading its data."
		return view, nil
	}
	own := admin.StatusOf((*public.Replica)(rep))
	now, recorded := c.members.poll(v, own)
	m := c.Operator.Migration()
	c.addStandby(m, now)
	if m.State != "none" && (m.State != "leading" || m.MayFollow) || m.Blocked != "" || len(m.Rivals) > 0 {
		view.Move = m
	}
	c.examine(v, view, own, m, now, recorded)
	c.serverRows(v, view, own, now)
	c.busiest(v, view, recorded)
	view.History = c.historyReach()
	view.Graphs = graphsOf(c.trend.Window(time.Now()))
	return view, nil
}

// examine has the doctor look at what is known here of all members.
func (c *Console) examine(v *visit, view *overviewView, own *admin.Status, move *adminserver.Migration,
	now map[uint64]answer[said], recorded map[uint64]answer[health],
) {
	if !own.Leads { // only the leader knows how far the others are, but they say it themselves, all at about the same time
		own.Last = newest(now)
		for i, m := range own.Members {
			if a := now[member.Number(m.Server)]; a.err == nil && !a.late {
				own.Members[i].Match = uint64(a.what.int("raft_applied_index"))
			}
		}
	}
	local := visibleSource{checks.Local{Operator: c.Operator, History: c.History}, c.Server, v, move}
	in := doctor.Input{Members: []doctor.Member{{Status: own, At: time.Now(), Source: local}}, ClientPorts: map[uint16]error{}}
	in.Services = []doctor.Service{checks.Service(nil)}
	for _, m := range own.Members {
		if slices.ContainsFunc(in.Members, func(o doctor.Member) bool { return o.Status.Server == m.Server }) {
			continue
		}
		figures, there := now[member.Number(m.Server)]
		other := recorded[member.Number(m.Server)].what.Member
		if other.Status == nil && there && figures.err == nil {
			other = doctor.Member{Status: c.statusBy(figures.what, m, own), At: figures.at, Source: doctor.Recording{}}
		}
		if other.Status != nil {
			other.Source = visibleSource{other.Source, c.Server, v, nil}
			in.Members = append(in.Members, other)
		}
		switch _, silent := errors.AsType[silence](figures.err); {
		case !m.Connected: // that is a finding of its own
		case (silent && !mayBeFirewalled(m)) || (other.Status == nil && errors.Is(figures.err, errNotServing)):
			in.ClientPorts[m.Server] = figures.err
		case other.Status == nil && there:
			in.ClientPorts[m.Server] = fmt.Errorf("it is connected, but was not examined: %w", doctor.ErrNoAccess)
		}
	}
	view.Halted = own.Leader == 0
	for _, f := range doctor.Examine(v.request.Context(), in).WorstFirst() {
		switch f.Level {
		case doctor.Note:
			view.Notes = append(view.Notes, f)
			continue
		case "error":
			view.Errors++
		default:
			view.Warnings++
		}
		view.Findings = append(view.Findings, f)
	}
}

// mayBeFirewalled reports whether m is an observer that this server hears from. It need not accept connections.
func mayBeFirewalled(m admin.Member) bool { return m.Kind == "observer" && (m.Active || m.Measured) }

// statusBy is as much of another member's account as its figures tell.
func (c *Console) statusBy(f said, m admin.Member, own *admin.Status) *admin.Status {
	s := &admin.Status{
		Server: m.Server, RaftID: m.RaftID, Ensemble: own.Ensemble, Role: f["server_state"], Leader: own.Leader, Term: uint64(f.int("raft_term")), Applied: uint64(f.int("raft_applied_index")),
		Commit: uint64(f.int("raft_commit_index")), LogBytes: f.int("raft_log_bytes"), DiskFull: f.int("disk_full") == 1, Phase: meter.Running.String(),
		QuorumConnected: own.QuorumConnected && m.Connected, Disputed: f.int("raft_state_disputed") == 1,
		Machine: own.Machine,
	}
	if s.Role == "looking" {
		s.Leader = 0
	}
	return s
}

// addStandby adds the ZooKeepers that follow over other members, and what the leader knows of those that lead again.
func (c *Console) addStandby(m *adminserver.Migration, now map[uint64]answer[said]) {
	lines, _ := member.ParseConfig(m.Servers)
	for _, id := range slices.Sorted(maps.Keys(now)) {
		f := now[id].what
		if id == c.Server.Config().ID {
			continue
		}
		follows, behind, silent := f.keyed("standby_follows"), f.keyed("standby_behind"), f.keyed("standby_silence_seconds")
		for _, n := range slices.Sorted(maps.Keys(follows)) {
			m.Standby = append(m.Standby, adminserver.Standby{ID: n, Addr: lines[n].ClientAddr(), Follows: follows[n] == 1, Behind: behind[n], HeardMs: silent[n] * 1000})
		}
		for n, leads := range f.keyed("standby_rival") {
			if leads == 1 {
				m.Rivals = append(m.Rivals, adminserver.Rival{ID: n, Addr: lines[n].ClientAddr(), Mode: "leader"})
			}
		}
	}
}

// serverRows are the members, as they say and as this server sees them.
func (c *Console) serverRows(v *visit, view *overviewView, own *admin.Status, now map[uint64]answer[said]) {
	lines := c.members.lines()
	commit := int64(newest(now))
	for _, m := range own.Members {
		id := member.Number(m.Server)
		a, there := now[id]
		r := rowOf(id, a)
		r.Seen = &m
		r.Self, r.Addr = m.Server == own.Server, lines[id].ClientAddr()
		if r.Self && r.Addr == "" {
			r.Addr = view.Account.ClientAddr
		} else if !r.Self {
			r.Console = consoleOf(v.request, lines[id], a.what)
		}
		if at := a.what.int("raft_applied_index"); at > 0 && !a.late {
			r.Lag = max(0, commit-at)
		}
		if m.Kind != "voter" {
			r.Role = m.Kind
		}
		switch _, silent := errors.AsType[silence](a.err); {
		case !m.Connected && !r.Self && r.Asked:
			r.State = "no connection from server " + strconv.FormatUint(member.Number(own.Server), 10)
		case !m.Connected && !r.Self:
			r.State = "unreachable"
		case !there:
			r.Role, r.Note = "connected", "no response yet"
			view.Waiting = view.Waiting || (!r.Self && !mayBeFirewalled(m))
		case (silent && !mayBeFirewalled(m)) || errors.Is(a.err, errNotServing):
			r.State = a.err.Error()
		case a.err != nil:
			r.Role, r.Note = "connected", a.err.Error()
		}
		if r.Rate >= 0 {
			view.Rate = max(0, view.Rate) + r.Rate
		}
		view.Servers = append(view.Servers, r)
	}
}

// newest is the last entry that was committed when the members were asked.
func newest(now map[uint64]answer[said]) (commit uint64) {
	for _, a := range now {
		commit = max(commit, uint64(a.what.int("raft_commit_index")))
	}
	return commit
}

// rowOf is what a member has said.
func rowOf(id uint64, a answer[said]) serverRow {
	f := a.what
	r := serverRow{ID: id, Role: f["server_state"], Asked: f != nil && a.err == nil, Lag: -1, Rate: -1, AvgMs: f.float("avg_latency"), Connections: f.int("num_alive_connections"), Version: adminserver.ProgramVersion(f["version"])}
	if r.Role == "looking" {
		r.Role = "looking for a leader"
	}
	if r.Leads = r.Role == "leader"; r.Leads {
		r.LeadsFor = ago(time.Now().Add(-time.Duration(f.int("leader_uptime")) * time.Millisecond))
	}
	if n := f.int("packets_received") - a.earlier.int("packets_received"); r.Asked && a.seconds > 0 && n >= 0 {
		r.Rate = float64(n) / a.seconds
	}
	return r
}

// consoleOf is where another member's pages are, as far as can be told: on its host, with the same scheme.
func consoleOf(r *http.Request, l member.Line, f said) string {
	port := f.int("admin_port")
	host, _, err := net.SplitHostPort(l.ClientAddr())
	if port == 0 || err != nil {
		return ""
	}
	u := url.URL{Scheme: "http", Host: net.JoinHostPort(host, strconv.FormatInt(port, 10)), Path: "/ui/"}
	if r.TLS != nil {
		u.Scheme = "https"
	}
	return u.String()
}

// busiest is who asks most of the ensemble, for what, and which of this server's requests took long.
func (c *Console) busiest(v *visit, view *overviewView, recorded map[uint64]answer[health]) {
	if t := c.Server.Talkers(); t != nil {
		view.Observed = append(view.Observed, c.Server.Config().ID)
		view.Top.Add(t.Top(metrics.MaxTalkers, int64(c.Server.Age())))
	}
	for _, id := range slices.Sorted(maps.Keys(recorded)) {
		if top := recorded[id].what.top; top != nil {
			view.Observed = append(view.Observed, id)
			view.Top.Add(top)
		}
	}
	adminserver.MaskTalkers(c.Server, &view.Top, v.paths)
	view.Top.Rank("", talkersShown)
	view.Exists = map[string]bool{}
	slow := c.Server.SlowRequests()
	c.Server.Read(func(t *tree.Tree) {
		for _, s := range slow[:min(len(slow), talkersShown)] {
			view.Slow = append(view.Slow, slowRow{s, !v.paths.Shows(t, s.Path)})
		}
		for _, p := range view.Top.Prefixes {
			_, _, _, view.Exists[p.Path] = t.WatchState(p.Path)
		}
	})
}

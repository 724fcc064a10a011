package doctor

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/dustin/go-humanize/english"

	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// Member is one that was asked. Its Status may be made from less than a member's own: without ClockMs its clock is not
// looked at, and only the leader's says of a member with Match 0 how far behind it is.
type Member struct {
	Addr    string
	Status  *admin.Status // nil: it did not answer
	Problem string        // why not, for people
	Cause   Cause         // why not, for decisions
	Source  Source        // nil: only its status is examined
	At      time.Time     // of the answer
}

// Best is the leader's answer, or else that of a member with a leader, or with an ensemble, or anybody's; nil: there is none.
func Best(all []Member) *Member {
	var one *Member
	for i := range all {
		m := &all[i]
		if m.Status != nil && (one == nil || knowsMore(m.Status, one.Status)) {
			one = m
		}
	}
	return one
}

// statuses are those of the members that have answered.
func statuses(all []Member) (answers []*admin.Status) {
	for _, m := range all {
		if m.Status != nil {
			answers = append(answers, m.Status)
		}
	}
	return answers
}

// votersOf are the voters that s knows.
func votersOf(s *admin.Status) []admin.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m admin.Member) bool { return m.Kind != "voter" })
}

func knowsMore(a, b *admin.Status) bool {
	if a.Stalled != b.Stalled && a.Ensemble == b.Ensemble && a.Term != b.Term { // a server that hangs has an old view
		return a.Term > b.Term
	}
	if a.Leads || b.Leads {
		return !b.Leads
	}
	return a.Leader != 0 && b.Leader == 0 || len(a.Members) > 0 && len(b.Members) == 0
}

// checkServers reports the servers that don't answer, and what the others say of themselves.
func checkServers(e *Exam) {
	for i, m := range e.Members {
		switch {
		case m.Status != nil:
			e.member(m.Status, m.At)
			e.certificates(m.Status, m.At)
		case (m.Cause == Unreachable || m.Cause == TimedOut) && onlyObserversAreSilent(e.Members):
			e.Add("warning", 0, "if an observer accepts no connections from here, run this command on its host to examine it",
				"%s was not examined (%s), but the leader reports that all observers that did not answer are up to date",
				m.Addr, m.Problem)
		case m.Cause == Unreachable && Best(e.Members) == nil && i == len(e.Members)-1:
			e.Add("error", 0, e.orRecover(m.Cause.remedy()), "%s does not respond: %s", m.Addr, m.Problem)
		default:
			e.Add("error", 0, m.Cause.remedy(), "%s does not respond: %s", m.Addr, m.Problem)
		}
	}
}

// checkMembership reports missing members, and server lists that differ from the members.
func checkMembership(e *Exam) {
	if m := Best(e.Members); m != nil && !e.loginsFail {
		e.ensemble(m.Status, e.Members)
		e.lists(m.Status)
	}
}

// standing reports why a member takes no part in the ensemble, if it does not.
func (r *Report) standing(s *admin.Status) {
	switch {
	case s.Stopped != "":
		r.Add("error", s.Server, "read its log, fix the cause, and restart it", "it has stopped: %s", s.Stopped)
	case r.loginsFail:
	case s.Forming != "" && s.Durable:
		r.Add("error", s.Server, "check the paths of its database and data directory, and start the other servers; delete nothing: its log says how to recover", "it has not joined an ensemble yet: %s", s.Forming)
	case s.Role == "loading": // member reports that
	case s.Initializing:
		r.Add("error", s.Server, "wait; if it lasts, check its storage", "it has not joined an ensemble yet: %s", s.Forming)
	case s.Forming != "":
		r.Add("error", s.Server, r.orRecover("start the servers that it is waiting for, or correct its server list"), "it has not joined an ensemble yet: %s", s.Forming)
	case s.Blocked != "":
		r.Add("error", s.Server, "test full-sized packets in both directions (ping -M do -s SIZE); it recovers by itself",
			"%s", strings.Map(Printable, s.Blocked))
	case s.Leader == 0 && s.QuorumConnected && len(s.Members) == 1:
		r.Add("error", s.Server, "after a recovery or a restore, wait for a few seconds; if it lasts, check its disk",
			"it is the only voter, and has not elected itself yet")
	case s.Leader == 0 && s.QuorumConnected:
		r.Add("error", s.Server, "an election needs their disks: "+slowRemedy, "it has no leader, although a majority of the voters is connected")
	case s.Leader == 0:
		r.Add("error", s.Server, r.orRecover("make sure that a majority of the voters is running and reachable"), "it has no leader")
	}
}

// member looks at what a member said of itself at that time.
func (r *Report) member(s *admin.Status, at time.Time) {
	r.standing(s)
	if s.DiskFull {
		r.Add("error", s.Server, "free space on its data directory's filesystem, or on its log directory's", "its disk is full; writes are blocked")
	}
	if len(s.DeletedFiles) > 0 {
		r.Add("error", s.Server, `do not stop it before "gopherwood cluster backup" has succeeded; then replace its `+
			"data directory, or restore that backup if half or more of the voters are affected",
			"it has lost %q while running, so its data will not survive a restart", s.DeletedFiles)
	}
	if s.Disputed {
		r.Add("error", s.Server, "start all voters; if they are running, restart one server at a time",
			"its state differs from the leader's, and there is no majority to decide which is correct")
	}
	switch {
	case s.StalledCommand.Number != 0:
		r.Add("error", s.Server, "check its database and disk, and take a goroutine dump. "+
			`If all members hang on this command, see it with "gopherwood cluster log dump --command ID", `+
			`and read "gopherwood cluster recover --help"`,
			"its state machine is not making progress, at index %d, in command %v", s.Applied, s.StalledCommand)
	case s.Stalled:
		r.Add("error", s.Server, "check its database and disk, and take a goroutine dump; restart it if it does not recover", "its state machine is not making progress, at index %d", s.Applied)
	case s.Restoring:
		r.Add("warning", s.Server, "wait, and restart no other server meanwhile", "it is restoring a snapshot from the leader")
	case s.LagSeconds > maxHealthyApplyLag.Seconds() && s.Phase == "running":
		r.Add("warning", s.Server, "check its database and disk, or reduce the write load", "its state machine is more than %.0f s behind its Raft log", s.LagSeconds)
	}
	if s.SnapshotError != "" && s.Durable {
		r.Add("error", s.Server, "fix the cause: a transfer needs free space for one copy of the state in both data directories", "its last checkpoint or transfer of the state failed: %s", s.SnapshotError)
	} else if s.SnapshotError != "" {
		r.Add("error", s.Server, "fix the cause: its Raft log grows until a snapshot succeeds", "its last snapshot failed: %s", s.SnapshotError)
	}
	if s.Role == "loading" { // it does not vote meanwhile
		r.Add("error", s.Server, waitRemedy(s), "it is loading its state, %d of %d", s.Done, s.Total)
	} else if s.Phase == "forming" && s.Forming == "" && !r.loginsFail {
		r.Add("warning", s.Server, "wait; if that lasts, look at its log and the leader's", "its data directory is new, and it is waiting for the leader's snapshot")
	} else if s.Phase != "running" && s.Forming == "" && !r.loginsFail {
		r.Add("warning", s.Server, waitRemedy(s), "it is %s, %d of %d", s.Phase, s.Done, s.Total)
	}
	for _, reason := range s.OtherServices {
		r.Add("warning", s.Server, "correct the wrong server's ports or its name (ensembleName, --cluster-name or Config.Name); to change a name, start it without one first",
			"it can't connect with a server of another service: %s", strings.Map(Printable, reason))
	}
	if s.LogBytes > maxHealthyLog {
		r.Add("warning", s.Server, "take a snapshot: gopherwood cluster snapshot", "its Raft log has grown by %d MiB since the last snapshot", s.LogBytes>>20)
	}
	if skew := at.Sub(time.UnixMilli(s.ClockMs)).Abs(); s.ClockMs != 0 && skew > maxClockSkew && !isOverruled(s) {
		r.Add("warning", s.Server, "synchronize the clocks, for example with NTP: timestamps come from the servers' clocks", "its clock is off by %v from this machine's", skew.Round(time.Millisecond))
	}
}

// waitRemedy is for a server that is starting. It names no time if the server has no estimate, or is nearly done.
func waitRemedy(s *admin.Status) string {
	left := int(math.Round(s.LeftSeconds))
	if left < 1 {
		return "wait"
	}
	return "wait about " + english.Plural(left, "more second", "")
}

const linkRemedy = "check its log and its version, and the network, MTU, firewalls and proxies between the two"

// ensemble looks at the members through the eyes of one of them.
func (r *Report) ensemble(s *admin.Status, all []Member) {
	voters, there := 0, 0
	var away, stopped []uint16
	for _, m := range s.Members {
		connected := connected(s, m)
		if m.Kind == "voter" {
			voters++
			if connected {
				there++
			} else if !rejoining(s, m) || s.Leader == 0 {
				if away = append(away, m.Server); !hasAnswered(all, s.Ensemble, m) {
					stopped = append(stopped, m.Server)
				}
			}
		}
		known := s.Leads || m.Match != 0 // how far the member is
		switch lag := max(s.Last, s.Commit, m.Match) - m.Match; {
		case !connected && m.Kind != "guest" && hasAnswered(all, s.Ensemble, m):
			r.Add("error", m.Server, "it is running: "+linkRemedy,
				"server %d has no connection to this %s", member.Number(s.Server), m.Kind)
		case !connected && m.Kind != "guest" && s.Leader == 0: // no command works
			r.Add("error", m.Server, "start it with its data directory; with an empty one it has no vote", "server %d has no connection to this %s", member.Number(s.Server), m.Kind)
		case !connected && m.Kind != "guest" && rejoining(s, m):
			r.Add("error", m.Server, "wait until it has caught up, and restart no other server meanwhile", "this %s has lost its data and is rejoining", m.Kind)
		case !connected && m.Kind != "guest":
			r.Add("error", m.Server, fmt.Sprintf("start it, or remove it: gopherwood cluster remove %d", member.Number(m.Server)), "server %d has no connection to this %s", member.Number(s.Server), m.Kind)
		case known && lag > maxHealthyLag:
			r.Add("warning", m.Server, "wait, or check its disk and network load", "it is %d entries behind the leader", lag)
		}
	}
	do := "start " + ServerList(stopped)
	if len(stopped) == 0 {
		do = "repair the links to " + ServerList(away)
	}
	switch {
	case voters > 0 && there <= voters/2 && !s.QuorumConnected:
		r.Add("error", 0, r.orRecover(do+": writes are unavailable"),
			"%d of %d voters are connected: no quorum", there, voters)
	case voters > 1 && there == voters/2+1 && len(away) > 0:
		r.Add("warning", 0, do+" soon",
			"%d of %d voters are connected: the loss of one more stops all writes", there, voters)
	}
	if voters > 1 && voters%2 == 0 {
		r.Add("warning", 0, "add or remove a voter", "%d voters tolerate no more failures than %d would", voters, voters-1)
	}
	if s.Joint {
		r.Add("error", 0, "wait; keep the disks of all members until it completes",
			"a membership change is in progress (joint consensus)")
	}
}

// connected reports whether s has a connection to m, or is m. A server that has lost its disk is not its predecessor.
func connected(s *admin.Status, m admin.Member) bool {
	return m.Connected || m.Server == s.Server && m.RaftID == s.RaftID
}

// rejoining reports whether a later incarnation of m is connected.
func rejoining(s *admin.Status, m admin.Member) bool {
	return slices.ContainsFunc(s.Members, func(o admin.Member) bool { return o.Server == m.Server && o.RaftID != m.RaftID && connected(s, o) })
}

// ServerList names servers.
func ServerList(servers []uint16) string {
	names := lists.Map(servers, func(s uint16) string { return fmt.Sprintf("server %d", member.Number(s)) })
	return english.WordSeries(names, "and")
}

// Printable keeps another server's text from controlling the terminal.
func Printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return unicode.ReplacementChar
}

// orRecover adds the last resort to a remedy, unless a quorum is known to exist.
func (r *Report) orRecover(do string) string {
	if r.hasQuorum {
		return do
	}
	return do + "; " + r.service.Recover
}

// hasQuorum reports whether a majority of the voters serves, or at least runs with its data.
func hasQuorum(all []Member) bool {
	return slices.ContainsFunc(statuses(all), func(s *admin.Status) bool {
		voters, running := votersOf(s), 0
		for _, v := range voters {
			if (s.Leader != 0 && connected(s, v)) || hasAnswered(all, s.Ensemble, v) {
				running++
			}
		}
		return running > len(voters)/2 || (s.Leader != 0 && s.QuorumConnected)
	})
}

// hasAnswered reports whether a member runs with its data.
func hasAnswered(all []Member, ensemble string, who admin.Member) bool {
	return slices.ContainsFunc(statuses(all), func(s *admin.Status) bool {
		return s.Ensemble == ensemble && s.Server == who.Server && s.RaftID == who.RaftID && s.Stopped == ""
	})
}

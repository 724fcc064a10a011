package health

import (
	"context"
	"maps"
	"slices"
	"time"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// StopRival is what to do about an old server of ZooKeeper's that leads again.
const StopRival = "stop that server and all its followers, and keep them stopped: this is a split brain with stale data, and writes accepted there are lost"

// ReachOldServer is what to do about one that the leader can't reach.
const ReachOldServer = "let the new servers reach its client port and its election port; if the old servers are gone for good, run gopherwood migrate finish"

// startStandby is what to do about one that does not follow.
const startStandby = `after a cutover by stopping, or if it finds no leader, give it the server.N lines in standbyLines of "gopherwood migrate status --json"; then start it. If you no longer need rollback: gopherwood migrate finish`

// checkMigration combines what the members know of a migration from ZooKeeper.
func checkMigration(e *doctor.Exam, probe Probe) {
	all := doctor.AnswersBestFirst[adminserver.Migration](e, migrationRoute)
	if len(all) == 0 {
		return
	}
	merged := adminserver.MergeMigrations(all)
	if merged.Blocked == "" { // otherwise the others have the same cause
		for m, own := range doctor.Answers[adminserver.Migration](e, migrationRoute) {
			checkBlocked(e.Report, own, m.Status.Server)
		}
	}
	if probe != nil {
		probe(merged)
	}
	checkStandby(e.Report, merged)
}

// ProbeUnwatched asks, from this machine, the old servers that the leader can't reach, and adds those that lead to s.Rivals.
func ProbeUnwatched(ctx context.Context, s *adminserver.Migration) {
	asked := concurrent.Map(s.Unwatched, func(z adminserver.Rival) adminserver.Rival {
		z.Mode, _ = migrate.Network{}.LeadingMode(ctx, z.Addr) // it stays unwatched
		return z
	})
	s.Rivals = append(s.Rivals, slices.DeleteFunc(asked, func(z adminserver.Rival) bool { return z.Mode == "" })...)
}

// checkBlocked adds an error if the migration keeps a server's writes from succeeding. server is 0 for the whole ensemble.
func checkBlocked(r *doctor.Report, m *adminserver.Migration, server uint16) {
	switch {
	case m.Blocked == "":
	case m.State == "leading" || m.State == "none": // the start guard, whose reason has the remedy
		r.Add("error", server, "see the server's log, and docs/migration/live.md", "no write can succeed: %s", m.Blocked)
	case m.State == "following" && !m.Pending && m.Stale == "":
		r.Add("error", server, "check that ZooKeeper has a leader, and that the new servers can reach its quorum port", "no write can succeed: %s", m.Blocked)
	default:
		r.Add("error", server, m.Next(), "no write can succeed: %s", m.Blocked)
	}
}

// checkStandby looks at ZooKeepers that follow the ensemble. It takes the leader's account, to which the caller has added
// those that follow over other members. Blocked writes and split brain are errors in any state.
func checkStandby(r *doctor.Report, m *adminserver.Migration) {
	checkBlocked(r, m, 0)
	remedy := StopRival
	if !m.MayFollow {
		remedy += ". If it is an unrelated one on a reused host, delete the file " + adminserver.OldServersFile + " in each data directory here"
	}
	for _, rival := range m.Rivals {
		r.Add("error", 0, remedy, "ZooKeeper's old server %d at %s is a leader again (%s)", rival.ID, rival.Addr, rival.Mode)
	}
	if m.State != "leading" || !m.MayFollow {
		return
	}
	for _, z := range m.Unwatched {
		r.Add("warning", 0, ReachOldServer, "the leader can't reach ZooKeeper's old server %d at %s, so a split brain there would be neither prevented nor detected", z.ID, z.Addr)
	}
	for _, id := range slices.Sorted(maps.Keys(m.Refused)) {
		r.Add("warning", 0, "do that, or run gopherwood migrate finish", "ZooKeeper's old server %d may not join the standby: %s", id, m.Refused[id])
	}
	lines, _ := member.ParseConfig(m.Servers)
	if len(m.Standby) == 0 && len(m.Rivals) == 0 && len(m.Refused) == 0 {
		r.Add("warning", 0, startStandby, "no ZooKeeper standby is connected to the queried servers: without a quorum of the old servers, rollback requires --by-files")
		return
	}
	for _, l := range lines.Voters() {
		if slices.ContainsFunc(m.Rivals, func(rival adminserver.Rival) bool { return rival.ID == l.ID }) {
			continue
		}
		i := slices.IndexFunc(m.Standby, func(z adminserver.Standby) bool { return z.ID == l.ID })
		if why := m.Refused[l.ID]; i < 0 && (why != "" || len(m.Rivals) > 0) { // it may follow the rival
			continue
		}
		if i < 0 {
			r.Add("warning", 0, startStandby, "ZooKeeper's old server %d at %s is not following any of the queried servers", l.ID, l.Host)
			continue
		}
		z := &m.Standby[i]
		switch silent := time.Duration(z.HeardMs) * time.Millisecond; {
		case silent > maxHealthySilence:
			r.Add("warning", 0, "check that it is running and that the network allows its connections", "ZooKeeper's old server %d at %s last responded %v ago", l.ID, l.Host, silent.Round(time.Second))
		case !z.Follows:
			r.Add("warning", 0, "wait", "ZooKeeper's old server %d at %s is syncing", l.ID, l.Host)
		case z.Behind > maxHealthyLag:
			r.Add("warning", 0, "wait, or check its disk and network load", "ZooKeeper's old server %d at %s is %d transactions behind", l.ID, l.Host, z.Behind)
		}
	}
}

package adminserver

import (
	"strconv"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/platform/member"
)

// standby is the figures of a move from ZooKeeper, and of the ZooKeepers that follow after it; none, if there was no move.
func (o *Operator) standby(a *server.Account) []sample {
	state := o.moveState()
	if state == "none" {
		return nil
	}
	followers, source, may := o.srv.Migration().Standby()
	all := migrationSamples(state, boolean(may), boolean(o.srv.Migration().Blocked() != ""))
	asked := metrics.Keyed{}
	for _, r := range o.askedWhere(func(answered) bool { return true }) {
		asked[strconv.FormatUint(r.ID, 10)] = int64(boolean(r.Mode != ""))
	}
	if len(asked) > 0 {
		all = append(all, rivalSample(asked))
	}
	if !may {
		return all
	}
	lines, _ := member.ParseConfig(source) // it was written here
	old, synced := len(lines.Voters()), 0
	follows, behind, silent := metrics.Keyed{}, metrics.Keyed{}, metrics.Keyed{}
	for _, f := range followers {
		key, lag := strconv.Itoa(int(f.Number)), between(f.Zxid, a.Zxid)
		follows[key], behind[key], silent[key] = int64(boolean(f.Follows)), lag, int64(time.Since(f.HeardAt).Seconds())
		if l, there := lines[uint64(f.Number)]; there && !l.Observer && f.Follows && lag <= syncedLag {
			synced++
		}
	}
	return append(all, standbySamples(old, synced, follows, behind, silent)...)
}

func migrationSamples(state string, allowed, blocked int) []sample {
	return []sample{
		{"migration_state", metrics.Keyed{state: 1}, gauge, "1 for the current migration state: following (ZooKeeper is the source of truth), elected (cutover in progress), leading (after cutover) or returned (rollback pending)."},
		{"standby_allowed", allowed, gauge, "1 while ZooKeeper servers may follow this ensemble as a standby."},
		{"migration_blocked", blocked, gauge, "1 while the migration blocks writes on this server."},
	}
}

func rivalSample(asked metrics.Keyed) sample {
	return sample{"standby_rival", asked, gauge, "1 if the old ZooKeeper server with this ID is a leader or standalone again: a split brain. Leader only."}
}

func standbySamples(old, synced int, follows, behind, silent metrics.Keyed) []sample {
	return []sample{
		{"standby_voters", old, gauge, "Voters that ZooKeeper had at cutover."},
		{"standby_synced_voters", synced, gauge, "Former ZooKeeper voters that follow through this server and are caught up."},
		{"standby_follows", follows, gauge, "1 if a standby connected to this server is caught up and serves clients, by its ID."},
		{"standby_behind", behind, gauge, "Replication lag of a standby connected to this server, in transactions, by its ID."},
		{"standby_silence_seconds", silent, gauge, "Time since the last message from a standby connected to this server, by its ID."},
	}
}

// between is how many transactions there are behind one, up to another. Where a new epoch begins there are none.
func between(from, to int64) int64 {
	switch {
	case from >= to:
		return 0
	case from>>32 != to>>32:
		return int64(uint32(to))
	}
	return to - from
}

// moveState is who has the say, as Migration.State says it.
func (o *Operator) moveState() string {
	switch _, state, on := o.srv.Migration().Following(); {
	case on && state.Returned:
		return "returned"
	case on && state.Elected:
		return "elected"
	case on:
		return "following"
	}
	state := "none"
	o.srv.Read(func(t *tree.Tree) {
		if t.FromZooKeeper() {
			state = "leading"
		}
	})
	return state
}

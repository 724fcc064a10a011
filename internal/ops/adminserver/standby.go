package adminserver

import (
	"strconv"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/server"
	"gopherwood/internal/server/metrics"
	"gopherwood/internal/state/tree"
)

// standby is the figures of a move from ZooKeeper, and of the ZooKeepers that follow after it; none, if there was no move.
func (o *Operator) standby(a *server.Account) []sample {
	state := o.moveState()
	if state == "none" {
		return nil
	}
	followers, source, may := o.srv.Migration().Standby()
	all := []sample{
		{"migration_state", metrics.Keyed{state: 1}, gauge, "1 for the state of the move from ZooKeeper: following, elected, leading or returned."},
		{"standby_allowed", boolean(may), gauge, "1 while ZooKeepers may follow this ensemble, as a standby."},
	}
	all = append(all, sample{"migration_blocked", boolean(o.srv.Migration().Blocked() != ""), gauge, "1 while the migration keeps writes on this server from succeeding."})
	if asked := o.rivals.keyed(); len(asked) > 0 && len(o.possibleRivals()) > 0 {
		all = append(all, sample{"standby_rival", asked, gauge, "1 if this old server of ZooKeeper's leads again, or is alone: a second ZooKeeper, with old data. The leader knows it."})
	}
	if !may {
		return all
	}
	lines, _ := member.ParseConfig(source) // it was written here
	old, synced := 0, 0
	for _, l := range lines {
		if !l.Observer {
			old++
		}
	}
	follows, behind, silent := metrics.Keyed{}, metrics.Keyed{}, metrics.Keyed{}
	for i := range followers {
		f := &followers[i]
		key, lag := strconv.Itoa(int(f.Number)), between(f.Zxid, a.Zxid)
		follows[key], behind[key], silent[key] = int64(boolean(f.Follows)), lag, int64(time.Since(f.HeardAt).Seconds())
		if l, there := lines[uint64(f.Number)]; there && !l.Observer && f.Follows && lag <= syncedLag {
			synced++
		}
	}
	all = append(all,
		sample{"standby_voters", old, gauge, "ZooKeeper's voters when it lost the say."},
		sample{"standby_synced_voters", synced, gauge, "Those of them that follow over this server, and have everything, or nearly."},
		sample{"standby_follows", follows, gauge, "1 if a ZooKeeper that is linked to this server has everything and serves clients, by its id."},
		sample{"standby_behind", behind, gauge, "Transactions that a ZooKeeper that is linked to this server was not sent yet, by its id."},
		sample{"standby_silence_seconds", silent, gauge, "Time since a ZooKeeper that is linked to this server was heard, by its id."},
	)
	return all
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

package leadership

import (
	"slices"

	"gopherwood/internal/member"
	"gopherwood/internal/state/tree"
)

// levels is what the leader knows of what the others can read (tree.Level). Every report says which level its server
// knows, and which one it wants: a server that is configured for something that older ones can't read. The leader
// raises the level of the ensemble to what somebody wants once everybody who gets the log knows it. So nothing changes
// while servers are upgraded one after the other, and each can go back.
//
// Who comes later and does not know the level of the ensemble stops at the first thing that it can't read, and says so.
type levels struct {
	everybody []member.ID // who gets the log: members, observers, and guests that wait to join
	said      map[uint16]word
	proposed  bool  // a KindLevel is under way
	toldMs    int64 // when the log was last told who is missing; 0: never
}

// word is what a server's last report said: a server that was put back to an older version says nothing of it.
type word struct{ knows, wants int }

// FollowersChanged says who gets the log, guests included.
func (l *Leader) FollowersChanged(everybody []member.ID) { l.levels.everybody = everybody }

// levelSaid takes what is behind the sessions of a report. Older versions put nothing there.
func (l *Leader) levelSaid(from member.ID, rest []byte) {
	var w word
	if len(rest) == 2 {
		w = word{int(rest[0]), int(rest[1])}
	}
	if l.levels.said == nil {
		l.levels.said = make(map[uint16]word)
	}
	if id := from.Server(); len(l.levels.said) < maxMembers || l.levels.said[id] != (word{}) {
		l.levels.said[id] = w
	}
}

// raiseLevel proposes a level that somebody wants, if it can be. The lowest goes first, so that it does not wait for a
// higher one that some server does not support.
func (l *Leader) raiseLevel() {
	v, wanted := &l.levels, 0
	for _, id := range v.everybody {
		if w := min(v.said[id.Server()].wants, tree.MaxLevel); w > l.state.Level() && (wanted == 0 || w < wanted) {
			wanted = w
		}
	}
	if wanted != 0 {
		l.proposeLevel(wanted, "raising the feature level, because a server's settings or data need it")
	}
}

// CorrectTime says that the log's time is ahead of the clock. A leader then proposes tree.LevelClock, unless ZooKeeper
// gives the stamps.
func (l *Leader) CorrectTime() {
	if !l.leadership.Mine || l.state.Level() >= tree.LevelClock || l.state.Follows() {
		return
	}
	l.proposeLevel(tree.LevelClock,
		"the log's time is ahead of the clock; raising the feature level, so that writes get the clock's time again")
}

// proposeLevel proposes a level if everybody supports it, and then logs the announcement.
func (l *Leader) proposeLevel(wanted int, announcement string) {
	v := &l.levels
	var behind []uint16
	for _, id := range v.everybody {
		if id != l.leadership.Leader && v.said[id.Server()].knows < wanted {
			behind = append(behind, id.Server())
		}
	}
	if len(behind) > 0 {
		l.tellBehind(wanted, behind)
	} else if !v.proposed {
		v.proposed = true
		if err := l.host.Propose(&tree.Command{Kind: tree.KindLevel, Level: wanted}, func() { v.proposed = false }); err != nil {
			v.proposed = false // the next Tick tries again
			return
		}
		l.opts.Log.Warn(announcement+". Servers can then no longer be downgraded to a version without that level",
			"feature_level", wanted)
	}
}

// tellBehind says now and then who does not know a level that somebody wants. Everybody gets some time to say something
// first.
func (l *Leader) tellBehind(wanted int, behind []uint16) {
	v := &l.levels
	if l.fresh || l.nowMs >= l.sinceMs && l.nowMs-l.sinceMs < levelWaitMs || v.toldMs != 0 && l.nowMs-v.toldMs < levelTellMs && l.nowMs >= v.toldMs {
		return
	}
	v.toldMs = l.nowMs
	slices.Sort(behind)
	what := "requests of more than 4 MB are refused (jute.maxbuffer)"
	switch wanted {
	case tree.LevelSequence:
		what = "a sequence counter is high, and clients of older servers can get negative sequential names"
	case tree.LevelRollback:
		what = "following ZooKeeper again after a rollback is unavailable"
	case tree.LevelRevive:
		what = "undo is limited to --plain"
	case tree.LevelKeeper:
		what = "keeperExtensions has no effect"
	case tree.LevelClock:
		what = "the log's time is ahead of the clock, so ctime, mtime and history get a wrong time and TTL nodes do not expire"
		if l.state.Follows() { // then only the link to ZooKeeper requests the level: see CorrectTime
			what = "ZooKeeper's snapshot cannot be loaded after an interrupted cutover, so writes are blocked"
		}
	case tree.LevelFollow:
		what = "live migration and rollback are unavailable"
	}
	l.opts.Log.Warn(what+" until all servers run a version that supports it; some are down or older", "servers", behind)
}

package tree

import "gopherwood/zk"

// Logs and snapshots that were written below BaseLevel must keep their meaning. This file has every difference.
const (
	levelPieces   = 1 // KindPiece
	levelFollow   = 2 // the commands and the state of follow.go
	levelSequence = 3 // exhausted sequence counters
	levelRollback = 4 // the marker of rollback.go
	levelRevive   = 5 // KindRevive
	levelKeeper   = 6 // the operations of keeper.go
	levelClock    = 7 // the stamps and the state of clock.go
)

// BelowBaseLevel reports whether the tree has yet to be raised to BaseLevel.
func BelowBaseLevel(t *Tree) bool { return t.level < BaseLevel }

// refusalAtOldLevel returns the code of a command that the tree's level does not have, or OK.
func refusalAtOldLevel(t *Tree, c *Command) zk.Code {
	switch {
	case t.level < levelKeeper && hasKeeperWrites(c):
		return zk.ErrSessionMoved
	case t.level < levelRevive && c.Kind == KindRevive:
		return zk.ErrUnimplemented
	case t.level < levelPieces && c.Kind == KindPiece,
		t.level < levelFollow && (c.Kind == KindFollow || c.Kind == KindReturn):
		return zk.ErrBadArguments
	case t.level < levelClock && c.Kind == KindFollow && c.Stage != 0 && t.follows != nil && len(t.follows.proposed) > 0:
		return zk.ErrBadArguments // any proposed transaction keeps a snapshot of ZooKeeper's out
	}
	return zk.OK
}

// wrapsCounters reports whether a sequence counter goes on through the negative numbers, and gives negative suffixes.
func wrapsCounters(level int) bool { return level < levelSequence }

// lacksMarker reports whether a rollback leaves no marker, and /zookeeper/config is not updated while following.
func lacksMarker(level int) bool { return level < levelRollback }

// lacksClock reports whether changes are stamped with the log's time, and the state has no clock.
func lacksClock(level int) bool { return level < levelClock }

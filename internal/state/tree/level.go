package tree

import "errors"

// The servers of an ensemble are upgraded one after the other, so some can't read yet what others know already. A level
// is a number for what a program knows: each one adds kinds of command, or parts of the state, to the one before it.
// The log and the state hold nothing of a level before a KindLevel has raised the tree to it, and the leader proposes
// that only when every server that follows the log has said that it knows the level (package leadership).
//
// A level never falls. A program that does not know it can't read the command, nor the snapshots that come later, and
// stops with a sentence.
const (
	// LevelPieces has KindPiece.
	LevelPieces = 1
	// LevelFollow has KindFollow, KindImport, KindAnswer, KindLead and KindSync, and what follow.go keeps.
	LevelFollow = 2
	// LevelSequence fails a sequential create whose parent's counter is exhausted (sequence.go).
	LevelSequence = 3
	// LevelRollback marks a rollback in the tree, and keeps /zookeeper/config current while following (rollback.go).
	LevelRollback = 4
	// LevelRevive has KindRevive.
	LevelRevive = 5
	// LevelKeeper has the operations of keeper.go.
	LevelKeeper = 6
	// LevelClock stamps changes with Env.ClockMs instead of Env.TimeMs, and keeps the state of clock.go. It also lets
	// a snapshot of ZooKeeper's replace proposed transactions other than the membership change (join.go).
	LevelClock = 7

	// MaxLevel is the highest level that this program knows.
	MaxLevel = LevelClock
)

// ErrTooNew is what a program says that meets a higher level than it knows.
var ErrTooNew = errors.New("the ensemble uses a feature level that this version does not support: upgrade this server")

// Level is the level that every server that follows the log knows.
func (t *Tree) Level() int { return t.level }

// setLevel is the only place where the level changes.
func (t *Tree) setLevel(level int) {
	t.sum.digest -= levelDigest(t.level)
	t.level = level
	t.sum.digest += levelDigest(level)
}

// levelDigest is nothing for level 0: its state is that of programs which know no levels.
func levelDigest(level int) uint64 {
	if level == 0 {
		return 0
	}
	return uint64(digester(digestLevel).add(uint64(level)))
}

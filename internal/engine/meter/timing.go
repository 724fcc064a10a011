package meter

import (
	"time"

	"gopherwood/internal/engine/raftlog"
)

// Observer is told how long the stages of a command take. It costs a look at the clock per batch, not per command. Its
// methods must not block.
type Observer interface {
	// Taken says that count commands of this server were taken by the loop, the first of them after waiting for wait.
	// The loop goroutine calls it.
	Taken(count int, wait time.Duration)
	// Synced says that a batch of the log was written and synced in d. The goroutine that writes the log calls it.
	Synced(d time.Duration)
}

// Times says when a command reached each stage. A zero time says that it has not, or that the time is not known any
// more.
type Times struct {
	Taken  time.Time // from Propose's queue, by the loop: it is on its way to the leader
	Logged time.Time // the entry that holds it went to this server's log
	Synced time.Time // and is on this server's disk, as the loop learned. An entry may be committed by other disks before
}

// keptEntries is how many entries' times are kept. No more are in flight, but for a member that catches up.
const keptEntries = 512

// StageTimer follows entries. It belongs to the loop goroutine. It is empty without an Observer.
type StageTimer struct {
	Now     time.Time // of this round of the loop
	entries []entryTimes
}

type entryTimes struct {
	index          uint64
	logged, synced time.Time
}

// Logged notes that the entries of a record have been handed to the log.
func (t *StageTimer) Logged(rec *raftlog.Record) {
	for _, e := range rec.Entries {
		t.entries[e.GetIndex()%keptEntries] = entryTimes{index: e.GetIndex(), logged: t.Now}
	}
}

// Persisted notes that the entries of a record are durable.
func (t *StageTimer) Persisted(rec *raftlog.Record) {
	for _, e := range rec.Entries {
		if kept := &t.entries[e.GetIndex()%keptEntries]; kept.index == e.GetIndex() {
			kept.synced = t.Now
		}
	}
}

// Init makes room for the entries' times.
func (t *StageTimer) Init() { t.entries = make([]entryTimes, keptEntries) }

// Times returns those of an entry, without Taken.
func (t *StageTimer) Times(index uint64) (at Times) {
	if e := &t.entries[index%keptEntries]; e.index == index {
		at.Logged, at.Synced = e.logged, e.synced
	}
	return at
}

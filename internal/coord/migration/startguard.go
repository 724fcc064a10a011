package migration

import (
	"errors"
	"fmt"
	"time"

	"gopherwood/internal/coord/state/tree"
)

// ErrOwnData is why a server that is to follow a ZooKeeper stops.
var ErrOwnData = errors.New("follow (--follow) is set, but this ensemble has data of its own, and following would replace it. To follow " +
	"ZooKeeper, stop all new servers and empty their data directories (keep myid); to keep the data, remove follow")

const (
	// guardPoll is how often the guard looks at the state, and rivalPoll how often at a ZooKeeper that leads.
	guardPoll = 10 * time.Millisecond
	rivalPoll = time.Second
	// replayWait is how long the guard waits for a quorum before it judges own data: the others may have stopped for them.
	replayWait = 3 * time.Second

	reasonStarting = "waiting for the initial data from ZooKeeper (follow)"
)

// guardStart keeps a server that is configured to follow a ZooKeeper from serving until its data agree with that.
// Clients are told that they may use either side, so a tree that is not ZooKeeper's would be a second source of truth.
// It returns when the server may serve, or has to stop.
func (m *Migration) guardStart() {
	for wait := guardPoll; m.cfg.Runner.Sleep(wait); {
		var follows, empty, own bool
		m.cfg.Store.Read(func(t *tree.Tree) {
			_, standby := t.Standby()
			follows, empty = t.Follows(), t.LastZxid() == 0
			own = !follows && !empty && !standby && !t.FromZooKeeper()
		})
		switch replayed := m.replayed.Load(); {
		case own && (replayed || m.cfg.Runner.Nanos() > int64(replayWait)):
			m.failed <- ErrOwnData
			return
		case !replayed, empty && !follows:
		case follows || !m.hasRival():
			m.cfg.Readiness.Hold("")
			return
		default:
			wait = rivalPoll
		}
	}
}

// hasRival reports whether a ZooKeeper that is to be followed can commit, although this ensemble has taken over.
func (m *Migration) hasRival() bool {
	if m.cfg.Follow.Leading == nil {
		return false
	}
	addr := m.cfg.Follow.Leading()
	if addr == "" {
		return false
	}
	reason := fmt.Sprintf("this server's data is from a cutover or an import, but the ZooKeeper at %s in follow also accepts "+
		"writes. If that is the source of truth, stop all new servers and empty their data directories (keep "+
		"myid). If this ensemble is, stop that ZooKeeper; if it is unrelated, remove follow", addr)
	if m.cfg.Readiness.HoldReason() != reason {
		m.cfg.Log.Error("not serving, to prevent split brain: " + reason)
	}
	m.cfg.Readiness.Hold(reason)
	return true
}

package historyserver

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/task"
)

// Config is what History needs of its server.
type Config struct {
	Journal   *journal.Journal      // nil: no history is recorded
	Exclude   []string              // subtrees whose data the journal does not get
	MaxFrame  int                   // jute.maxbuffer
	MaxEntry  int                   // the longest command
	Limit     admission.MemoryLimit // nil: none
	Memory    *admission.Memory
	Quotas    *admission.Quotas
	Store     *state.Store
	Readiness *state.Readiness
	Runner    *task.Runner
	Log       *slog.Logger
	Ensemble  Ensemble
}

// Ensemble is the way to the other servers. It is used only once the server is attached to its replica.
type Ensemble interface {
	// ID is the ensemble's number; 0 before there is one.
	ID() uint64
	// InService reports whether this server takes requests, or has done so until an election in progress.
	InService() bool
	// ReadBarrier waits until this server has applied every write that was acknowledged before the call.
	ReadBarrier(timeout time.Duration) error
	// RequireBaseLevel sees to it that later proposals are applied at tree.BaseLevel.
	RequireBaseLevel() error
	// TryPropose is the replica's.
	TryPropose(data []byte, w replica.Waiter) error
}

// History is a server's part in the ensemble's history.
type History struct {
	cfg       Config // constant
	Recording Recording
	past      pastACLs
	ensemble  atomic.Pointer[string] // its ID, once known
}

// Init prepares the zero value, and returns the options of the tree to be recorded.
func (h *History) Init(cfg Config) tree.Options {
	h.cfg = cfg
	return h.Recording.init(&h.cfg)
}

// Journal is nil if history is disabled.
func (h *History) Journal() *journal.Journal { return h.cfg.Journal }

var errHistoryStarting = errors.New("this server is still starting or catching up")

// Ensemble returns the ensemble's ID. The journal may be read once it has succeeded.
func (h *History) Ensemble() (string, error) {
	if id := h.ensemble.Load(); id != nil {
		return *id, nil
	}
	if h.Journal() != nil && h.cfg.Readiness.CaughtUp.Load() {
		h.Recording.CaughtUp()
	}
	if !h.cfg.Readiness.Attached.Load() || !h.Recording.IsReadable() {
		return "", errHistoryStarting
	}
	number := h.cfg.Ensemble.ID()
	if number == 0 {
		return "", errHistoryStarting
	}
	id := fmt.Sprintf("%016x", number)
	if j := h.Journal(); j != nil {
		j.Identify(id)
	}
	h.ensemble.Store(&id)
	return id, nil
}

// Sync is Ensemble after waiting until the journal has every write that was acknowledged before the call.
func (h *History) Sync(timeout time.Duration) (ensemble string, err error) {
	if err := h.cfg.Ensemble.ReadBarrier(timeout); err != nil {
		return "", err
	}
	h.Recording.CaughtUp()
	h.cfg.Store.Read(func(*tree.Tree) {}) // wait for the end of the barrier's batch
	return h.Ensemble()
}

// Housekeep completes the start of the journal on a server that gets neither writes nor readers.
func (h *History) Housekeep() {
	if h.Journal() != nil && h.cfg.Readiness.CaughtUp.Load() {
		h.Recording.CaughtUp()
		_, _ = h.Ensemble() // the next round tries again
	}
}

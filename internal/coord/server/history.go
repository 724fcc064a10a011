package server

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/coord/state/tree"
)

// History is a server's part in the ensemble's history: it feeds the journal (history_record.go), applies ACLs to what is
// read from it (history_redact.go), and proposes the writes of an undo (history_revive.go).
type History struct {
	srv       *Server // constant
	recording recording
	past      pastACLs
	ensemble  atomic.Pointer[string] // its ID, once known
}

// History returns the server's history, also if it records none.
func (s *Server) History() *History { return &s.history }

// Journal is nil if history is disabled.
func (h *History) Journal() *journal.Journal { return h.srv.cfg.Journal }

var errHistoryStarting = errors.New("this server is still starting or catching up")

// Ensemble returns the ensemble's ID. The journal may be read once it has succeeded.
func (h *History) Ensemble() (string, error) {
	if id := h.ensemble.Load(); id != nil {
		return *id, nil
	}
	s := h.srv
	if h.Journal() != nil && s.caughtUp.Load() {
		h.recording.caughtUp()
	}
	if !s.ready.Load() || !h.recording.isReadable() {
		return "", errHistoryStarting
	}
	number := s.rep.Status().Ensemble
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
	if err := ReadBarrier(h.srv, timeout); err != nil {
		return "", err
	}
	h.recording.caughtUp()
	h.srv.Read(func(*tree.Tree) {}) // wait for the end of the barrier's batch
	return h.Ensemble()
}

// housekeep completes the start of the journal on a server that gets neither writes nor readers.
func (h *History) housekeep() {
	if h.Journal() != nil && h.srv.caughtUp.Load() {
		h.recording.caughtUp()
		_, _ = h.Ensemble() // the next round tries again
	}
}

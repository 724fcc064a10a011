package state

import (
	"fmt"
	"syscall"
	"testing"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Helpers for the tests that run a whole metadata server.
var (
	Must          = must
	Parts         = parts
	NewEmpty      = newState
	SkipUnderRace = skipUnderRace
)

// OldSnapshot returns a snapshot of the first format, with a session and some files that each have a written range.
func OldSnapshot(t *testing.T, files int) (_ []byte, session uint64) {
	h := &history{State: newState(t)}
	h.do(&wire.Command{Op: wire.OpBootstrap, ID: 5})
	session = h.do(&wire.Command{Op: wire.OpOpenSession}).Session
	for i := range files {
		a, err := h.names.Make(1, namespace.Root, fmt.Sprint(i), namespace.Attr{Layout: namespace.Layout{ChunkBytes: ChunkBytes, Stripe: 1}})
		must(t, err)
		h.written().Add(a.ID, namespace.Range{Start: int64(i), End: 100})
	}
	return parts(t, h.State), session
}

// DatabaseFailures returns ways to make a state's database fail, by when that is noticed.
func DatabaseFailures(t *testing.T) map[string]func(*State) {
	return map[string]func(*State){
		"before the request": func(s *State) { s.storage.db.Fail(syscall.EIO) },
		"during the request": func(s *State) {
			must(t, s.Checkpoint(t.Context()))
			s.BeginBatch()
			defer s.EndBatch()
			b := s.storage.db.NewBatch()
			b.Set([]byte("i\x00\x00\x00\x00\x00\x00\x00\x01"), nil) // the root's record
			must(t, b.Commit())
			s.names.Release()
			s.names = namespace.Open(s.storage.db)
		},
	}
}

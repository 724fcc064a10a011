package main

import (
	"fmt"
	"testing"

	"gopherwood/internal/platform/cliutil"
)

func TestPlainUndoFailsIfASequenceCounterCollides(t *testing.T) {
	s := newHistoryServer(t)
	// Only item 1 is left in the queue. Recreating it raises the counter to 1, so the next name would be its own.
	s.do("create /q", "create -s /q/n- a", "create -s /q/n- b", "delete /q/n-0000000000", "create /mark")
	before := s.zxid("/mark")
	s.do("deleteall /q")
	undo := "undo /q --to " + before
	s.expect(0, undo+" --plain --json", `"lostCounters":\[\{"path":"/q","sequence":2,"collides":true\}\]`)
	s.expect(cliutil.ExitOther, undo+" --plain --apply", `sequence counter of "/q" is below`, "without --plain")
	s.expect(cliutil.ExitExists, "create -s /q/n-")

	s.expect(0, undo+" --apply")
	s.expect(0, "create -s /q/n-", "n-000000000[2-9]")
}

func TestPlainUndoListsALostCounterThatDoesNotCollide(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create /q", "create -s /q/n- a", "create -s /q/n- b", "delete /q/n-0000000001", "create /mark")
	before := s.zxid("/mark")
	s.do("deleteall /q")
	s.expect(0, "undo /q --plain --apply --to "+before, `/q \(was 2\)`)
	s.expect(0, "create -s /q/n-", "n-0000000001")
}

func TestUndoFromTooEarlyNamesWhatWasCreatedSince(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /r/old", "create /mark")
	before := s.zxid("/mark")
	s.do("create /r/done", "delete /r/done", "create /r/late", "deleteall /r")
	s.expect(cliutil.ExitOther, "undo /r --apply --to "+before, "/r/late", "created after that point", "!/r/done")
	s.expect(0, suggested(t, s.expect(0, "history /r -R", "only part")))
	s.expect(0, "ls /r", "^late$", "^old$", "!done")
	s.expect(0, "undo /r --apply --to "+before)
}

func TestHistorySaysThatDeletionsHaveNoCommand(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /r/tree/a", "create /r/one", "deleteall /r/tree")
	s.expect(0, "history /r -R", "undo /r/tree", "!more deletions")
	for i := range 12 {
		s.do(fmt.Sprintf("create -p /r/%d/a", i), fmt.Sprintf("deleteall /r/%d", i))
	}
	s.expect(0, "history /r -R", "more deletions than commands")
}

package main

import (
	"regexp"
	"testing"
	"time"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// timeAfterAll is a time that separates the writes so far from those to come.
func (s *historyServer) timeAfterAll() string {
	now := time.Now()
	poll.Until(s.t, "the next millisecond", func() bool { return time.Now().UnixMilli() > now.UnixMilli() })
	return now.Format(time.RFC3339Nano)
}

// An undo of one child leaves what an interrupted undo of all would. By then "10m" has moved past the deletion.
func TestUndoRepeatedWithALaterTime(t *testing.T) {
	s := newHistoryServer(t)
	for root, flags := range map[string]string{"/app": "", "/plain": " --plain"} {
		s.do("create -p "+root+"/a", "create "+root+"/b")
		before := s.zxid(root + "/b")
		s.do("deleteall " + root)
		later := s.timeAfterAll()
		s.do("undo " + root + "/a --apply --to " + before + flags)

		repeat := "undo " + root + " --apply --to " + later + flags
		s.expect(cliutil.ExitRefused, repeat+" --overwrite", "nothing was changed")
		refusal := run(t.Context(), "", invocations("gopherwood " + repeat)[0]...)
		if refusal.code != cliutil.ExitRefused {
			t.Fatalf("%s: %+v", repeat, refusal)
		}
		finish := suggested(t, s.expect(0, suggested(t, refusal.err), "recreate 1 znode"))
		if flags == "" {
			s.expect(0, suggested(t, s.expect(0, "history "+root, "restored only part"))+" --json", `"done":1`)
			s.expect(0, "history "+root, "!gopherwood undo")
		} else {
			s.expect(0, finish)
		}
		s.expect(0, "ls "+root, "^a$", "^b$")

		zxid := regexp.MustCompile(`that point, use --to (0x\w+)`).FindStringSubmatch(refusal.err)[1]
		s.expect(0, "undo "+root+" --apply --overwrite --to "+zxid+flags, "delete 3 znodes", "If this is interrupted")
	}
}

func TestUndoAppliesTheReviewedPlan(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /app/a v1", "create /app/b v1")
	before := s.zxid("/app/b")
	s.do("set /app/a bad", "set /app/b bad")
	apply := suggested(t, s.expect(0, "undo /app --overwrite --to "+before))
	s.do("set /app/b fixed", "create /app/new")
	s.expect(cliutil.ExitOther, apply, "Applied 1 step", "1 znode could not be restored", "changed after the plan")
	for path, want := range map[string]string{"/app/a": "^v1$", "/app/b": "^fixed$", "/app/new": ""} {
		s.expect(0, "get "+path, want)
	}
}

func TestUndoSucceedsBesideZnodesThatItLeaves(t *testing.T) {
	s := newHistoryServer(t, "--history-exclude", "/app/key")
	s.do("create -p /app/key k", "create /app/a")
	before := s.zxid("/app/a")
	s.do("delete /app/a", "set /app/key k2", "create /app/private --acl auth::cdrwa --auth digest:bob:secret",
		"set /app/private x --auth digest:bob:secret")
	s.expect(0, "undo /app --apply --to "+before, "Applied 1 step")
}

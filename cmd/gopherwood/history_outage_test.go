package main

import (
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
)

func TestHistoryWithoutAQuorum(t *testing.T) {
	servers := startConfigured(t, "", "")
	s := servers[0]
	s.do("create /a one")
	between := s.timeAfterAll()
	s.do("set /a two")
	s.expect(0, "history /a", `"two"`) // the journal has it
	stop(t, servers[1].running)

	admin := " --admin " + s.admin + "," + servers[1].admin
	o := run(t.Context(), "", invocations("gopherwood history /a --timeout 500ms" + admin)[0]...)
	if o.code != cliutil.ExitNoServer || !strings.Contains(o.err, "--allow-stale --admin") {
		t.Errorf("without --allow-stale: %+v", o)
	}
	s.expect(0, "history /a --allow-stale"+admin, `create .*"one"`, `set.*"two"`, "latest changes may be missing")
	s.expect(0, "history /a --allow-stale --since "+between+admin, "!create ", `set.*"two"`)
	s.expect(cliutil.ExitUsage, "history /a --allow-stale", "needs the servers' admin ports")
	s.expect(cliutil.ExitUsage, "history /a --allow-stale --follow"+admin, "exclude each other")
	s.expect(cliutil.ExitNoServer, "history /a --allow-stale --admin "+servers[1].admin)
}

func TestCursorsNeedAFeedInJSON(t *testing.T) {
	s := &historyServer{t: t}
	clitest.FakeServer(t)
	for _, flag := range []string{"--follow", "--json"} {
		s.expect(cliutil.ExitUsage, "history /a --cursors "+flag, "needs --follow and --json")
	}
}

package main

import (
	"fmt"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// configuredServer is a member of an ensemble that was started from zoo.cfg files.
type configuredServer struct {
	historyServer
	*running
}

// startConfigured starts a server for each text, which is added to its zoo.cfg, and waits until all serve. They have
// different addresses and different admin ports.
func startConfigured(t *testing.T, settings ...string) []*configuredServer {
	l, err := net.Listen("tcp", "127.0.0.2:0")
	if err != nil {
		t.Skip("this system has only one loopback address:", err)
	}
	l.Close()
	servers, lines := make([]*configuredServer, len(settings)), ""
	for i := range servers {
		host := fmt.Sprintf("127.0.0.%d:", i+1)
		s := &configuredServer{historyServer: historyServer{t, host + clitest.UnusedPort(t), host + clitest.UnusedPort(t)}}
		lines += fmt.Sprintf("server.%d=%s%s:%s;%s\n", i+1, host, clitest.UnusedPort(t), clitest.UnusedPort(t), s.client)
		servers[i] = s
	}
	for i, s := range servers {
		admin := "admin.serverAddress=" + strings.Replace(s.admin, ":", "\nadmin.serverPort=", 1) + "\n"
		s.running = launch(t, "serve", "--log-level", "error", "--config", clitest.ZooCfg(t, lines+admin+settings[i]+"\n", fmt.Sprint(i+1)))
	}
	for _, s := range servers {
		awaitMode(t, s.client)
	}
	t.Setenv(cliutil.ServerVariable, servers[0].client)
	t.Setenv(cliutil.AdminVariable, "")
	return servers
}

// until repeats a command until its output has a text. It is for what the servers notice only after a while.
func (s *historyServer) until(line, text string) {
	s.t.Helper()
	poll.NoError(s.t, line+" prints "+text, func() error {
		got := run(s.t.Context(), "", invocations("gopherwood " + line)[0]...)
		return poll.Expect(strings.Contains(got.out, text), "%+v", got)
	})
}

func TestOneAddressLeadsToAllMembers(t *testing.T) {
	servers := startConfigured(t, "", "", "history.exclude=/secrets\nmaxSessionTimeout=50000")
	s := servers[0]
	differences := []string{`history.exclude differs: "" on server 1 and server 2; "/secrets" on server 3`, `maxSessionTimeout differs: .*"50000" on server 3`, "!tickTime"}
	s.expect(0, "cluster check-restart --admin "+s.admin, differences...)
	s.until("cluster doctor --admin "+s.admin, "healthy: 3 asked")
	s.expect(0, "cluster doctor --admin "+s.admin, differences...)
	s.expect(0, "cluster snapshot --purge --admin "+s.admin, "^server 1 has a snapshot", "^server 2 has a snapshot", "^server 3 has a snapshot")

	stop(t, servers[2].running)
	s.until("cluster doctor --admin "+s.admin, "no server that was asked hears from it")
	s.expect(cliutil.ExitUnhealthy, "cluster doctor --admin "+s.admin, "server 3.* was not examined.*"+servers[2].client, "!differs", "!::")
	o := run(t.Context(), "", "cluster", "check-restart", "--admin", s.admin, "--timeout", "1s")
	if o.code != cliutil.ExitUnhealthy || !strings.Contains(o.out, "server 3 ") {
		t.Errorf("check-restart without server 3: %+v", o)
	}
}

func TestMemberWithoutAnAdminPortIsNamed(t *testing.T) {
	s := startConfigured(t, "", "", "admin.enableServer=false")[0]
	s.until("cluster doctor --admin "+s.admin, "it takes part in the ensemble, but was not examined")
	s.expect(cliutil.ExitOther, "cluster snapshot --purge --admin "+s.admin, "^server 2 has a snapshot", "server 3 was not purged")
}

func TestBackupDoesNotReplaceAnotherEnsembles(t *testing.T) {
	one, other := newHistoryServer(t), newHistoryServer(t)
	file := filepath.Join(t.TempDir(), "backup.gw")
	for _, s := range []*historyServer{one, other} {
		s.do("create /a --server " + s.client)
	}
	one.do("cluster backup "+file+" --admin "+one.admin, "cluster backup "+file+" --admin "+one.admin)
	other.expect(cliutil.ExitRefused, "cluster backup "+file+" --admin "+other.admin, "unrelated data", "was not replaced")
}

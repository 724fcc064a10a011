package main

import (
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/testenv"
)

// TestServeNotifies starts a server as systemd does, with both kinds of sockets.
func TestServeNotifies(t *testing.T) {
	sockets := []string{testenv.SocketPath(t)}
	if runtime.GOOS == "linux" { // other systems have no abstract sockets
		sockets = append(sockets, "@gopherwood-test-"+clitest.UnusedPort(t))
	}
	for _, socket := range sockets {
		news := clitest.ListenAsSystemd(t, socket)
		t.Setenv("NOTIFY_SOCKET", socket)
		client := clitest.UnusedPort(t)
		r := launch(t, "serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", client,
			"--admin-port", "0", "--data-dir", t.TempDir())
		if all := news.Until("READY=1"); !slices.Contains(all, "STATUS=standalone") {
			t.Errorf("%s: ready after %q", socket, all)
		}
		if mode := modeOf(t.Context(), "127.0.0.1:"+client); mode != "standalone" {
			t.Errorf("%s: ready, and %q", socket, mode)
		}
		r.cancel()
		news.Until("STOPPING=1")
		if err := <-r.done; err != nil {
			t.Error(err)
		}
	}
}

// TestServeNotifiesOfItsEnsemble starts one server of two: it says whom it waits for.
func TestServeNotifiesOfItsEnsemble(t *testing.T) {
	socket := testenv.SocketPath(t)
	news := clitest.ListenAsSystemd(t, socket)
	t.Setenv("NOTIFY_SOCKET", socket)
	peers := "1=127.0.0.1:" + clitest.UnusedPort(t) + ",2=127.0.0.1:" + clitest.UnusedPort(t)
	start := func(id int) *running {
		return launch(t, "serve", "--log-level", "error", "--id", strconv.Itoa(id), "--peers", peers, "--client-address", "127.0.0.1",
			"--client-port", clitest.UnusedPort(t), "--admin-port", "0", "--data-dir", t.TempDir())
	}
	first := start(1)
	b := make([]byte, 4096)
	if n, err := news.Read(b); err != nil || !strings.HasPrefix(string(b[:n]), "STATUS=") || strings.Contains(string(b[:n]), "READY") {
		t.Errorf("alone: %q, %v", b[:n], err)
	}
	second := start(2)
	news.Until("READY=1")
	first.cancel()
	second.cancel()
	<-first.done
	<-second.done
}

package e2e

import (
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/sock/socktest"
	"gopherwood/internal/platform/test/testenv"
)

// TestEditedListChangesPorts gives every member a new peer port: with a rolling restart, with another after all disks were
// replaced, and with a restart of all together, in which one also loses its disk.
func TestEditedListChangesPorts(t *testing.T) {
	testenv.Long(t)
	forEachListFile(t, 3, func(t *testing.T, servers []*ensemble.Server, load *goLoad) {
		choosePorts := func() {
			for _, s := range servers {
				var err error
				s.PeerPort, err = socktest.FreePort()
				noError(t, err)
			}
		}
		choosePorts()
		rollOut(t, load, servers, servers)
		awaitListed(t, servers)

		for _, s := range servers {
			noError(t, s.Terminate())
			removeDisk(t, s)
			restartServers(t, s)
			awaitListed(t, servers)
		}
		choosePorts()
		rollOut(t, load, servers, servers)
		awaitListed(t, servers)

		choosePorts()
		for _, s := range servers {
			editList(t, s, servers)
		}
		noError(t, servers[2].Terminate())
		removeDisk(t, servers[2])
		restartServers(t, servers...)
		awaitListed(t, servers)
		load.verifyKept(servers)
	})
}

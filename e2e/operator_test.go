package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/replica/admin"
)

const (
	// retryEvery is the pause between two checks of a condition.
	retryEvery = 50 * time.Millisecond
	// unchangedFor is how long a test watches for a membership change that must not happen.
	unchangedFor = 2 * time.Second
)

// stepLimit bounds one step of an operator's procedure; a limit, not a measurement.
var stepLimit = poll.Timeout()

// needGopherwood skips a test of commands that ZooKeeper does not have.
func needGopherwood(t *testing.T) {
	t.Helper()
	need(t)
	if target() == ensemble.ZooKeeper {
		t.Skip("ZooKeeper has no cluster commands")
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// adminAddrs is the value of --admin for these servers.
func adminAddrs(servers ...*ensemble.Server) string {
	var addrs []string
	for _, s := range servers {
		addrs = append(addrs, strings.TrimPrefix(s.AdminURL(), "http://"))
	}
	return strings.Join(addrs, ",")
}

// clusterCommand runs a subcommand of `gopherwood cluster` and returns its output.
func clusterCommand(t *testing.T, servers []*ensemble.Server, args ...string) (string, error) {
	t.Helper()
	code, stdout, stderr := runTool(t, slices.Concat([]string{"cluster"}, args, []string{"--admin", adminAddrs(servers...)})...)
	if code != 0 {
		return stdout, fmt.Errorf("cluster %s: exit code %d\n%s%s", args, code, stdout, stderr)
	}
	return stdout, nil
}

// checkVoters fails unless each of the servers reports exactly these as the voters, and has a vote itself.
func checkVoters(t *testing.T, servers []*ensemble.Server) error {
	ctx, cancel := context.WithTimeout(t.Context(), stepLimit)
	defer cancel()
	var want []int
	for _, s := range servers {
		want = append(want, s.ID)
	}
	for _, s := range servers {
		status, err := (&admin.Client{Addr: s.AdminURL()}).Status(ctx)
		if err != nil {
			return err
		}
		var got []int
		hasVote := false
		for _, m := range status.Members {
			if m.Kind == "voter" {
				got = append(got, int(m.Server))
				hasVote = hasVote || m.RaftID == status.RaftID
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, want) || status.Joint || !hasVote {
			return fmt.Errorf("server %d has voters %v (joint: %t, own vote: %t), want %v", s.ID, got, status.Joint, hasVote, want)
		}
	}
	return nil
}

func awaitVoters(t *testing.T, servers []*ensemble.Server) {
	t.Helper()
	poll.NoError(t, "voters", func() error { return checkVoters(t, servers) })
}

// makeLeader transfers the leadership to s.
func makeLeader(t *testing.T, servers []*ensemble.Server, s *ensemble.Server) {
	t.Helper()
	poll.NoError(t, "leadership transfer", func() error {
		if mode, _ := ensemble.Mode(s.Addr()); mode == "leader" {
			return nil
		}
		_, err := clusterCommand(t, servers, "transfer", fmt.Sprint(s.ID))
		return err
	})
}

// restartServers stops those that run, starts all together, and waits until they serve.
func restartServers(t *testing.T, servers ...*ensemble.Server) {
	t.Helper()
	for _, s := range servers {
		noError(t, s.Terminate())
	}
	noError(t, (&ensemble.Ensemble{Servers: servers}).StartAll())
}

// removeDisk leaves a stopped server with nothing but myid, and returns where its data directory went.
func removeDisk(t *testing.T, s *ensemble.Server) string {
	t.Helper()
	disk := filepath.Join(t.TempDir(), "disk")
	noError(t, os.Rename(s.DataDir(), disk))
	noError(t, os.Mkdir(s.DataDir(), 0o755))
	noError(t, os.WriteFile(filepath.Join(s.DataDir(), "myid"), fmt.Appendln(nil, s.ID), 0o644))
	return disk
}

// insertDisk undoes removeDisk.
func insertDisk(t *testing.T, s *ensemble.Server, disk string) {
	t.Helper()
	noError(t, os.RemoveAll(s.DataDir()))
	noError(t, os.Rename(disk, s.DataDir()))
}

package e2e

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
)

var (
	serverLines    = regexp.MustCompile(`(?m)^server\.\d+=.*\n`)
	dynamicFileKey = regexp.MustCompile(`(?m)^dynamicConfigFile=(.*)$`)
)

// listFile is the file with the server list of s: the dynamic file that zoo.cfg names now, or else zoo.cfg.
func listFile(t *testing.T, s *ensemble.Server) (name string, text []byte) {
	t.Helper()
	name = s.ConfigPath()
	text, err := os.ReadFile(name)
	if m := dynamicFileKey.FindSubmatch(text); m != nil {
		name = string(m[1])
		text, err = os.ReadFile(name)
	}
	noError(t, err)
	return name, text
}

func serverList(servers []*ensemble.Server) string {
	var b strings.Builder
	for _, s := range servers {
		fmt.Fprintf(&b, "server.%d=%s\n", s.ID, s.Line("participant"))
	}
	return b.String()
}

// editList replaces the server list of s.
func editList(t *testing.T, s *ensemble.Server, servers []*ensemble.Server) {
	t.Helper()
	name, text := listFile(t, s)
	noError(t, os.WriteFile(name, append(serverLines.ReplaceAll(text, nil), serverList(servers)...), 0o644))
}

// forEachListFile runs a test with the server lists in zoo.cfg, and in a dynamic file. The first three servers run, under
// load, and list only each other.
func forEachListFile(t *testing.T, servers int, test func(*testing.T, []*ensemble.Server, *goLoad)) {
	needGopherwood(t)
	for _, kind := range []string{"static", "dynamic"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			e := ensemble.New(t, ensemble.Options{Target: target(), Servers: servers, Config: []string{goLoadConfig, "reconfigEnabled=false"}})
			for _, s := range e.Servers {
				if kind == "dynamic" {
					name, text := listFile(t, s)
					noError(t, os.WriteFile(name, fmt.Appendf(serverLines.ReplaceAll(text, nil), "dynamicConfigFile=%s.dynamic\n", name), 0o644))
					noError(t, os.WriteFile(name+".dynamic", nil, 0o644))
				}
				editList(t, s, e.Servers[:3])
			}
			restartServers(t, e.Servers[:3]...)
			awaitListed(t, e.Servers[:3])
			test(t, e.Servers, startGoLoad(t, e))
		})
	}
}

// rollOut edits the files of all the servers first, as configuration management does, and then restarts one at a time.
func rollOut(t *testing.T, load *goLoad, servers, list []*ensemble.Server) {
	t.Helper()
	for _, s := range servers {
		editList(t, s, list)
	}
	for _, s := range servers {
		restartServers(t, s)
		load.advance()
	}
}

// awaitListed waits until the voters, /zookeeper/config, the files, the metric and doctor all agree on these servers.
func awaitListed(t *testing.T, servers []*ensemble.Server) {
	t.Helper()
	awaitVoters(t, servers)
	want := serverList(servers)
	for _, s := range servers {
		conn := goConnect(t, s.Addr(), nil)
		poll.NoError(t, fmt.Sprint("the list of server ", s.ID), func() error {
			config, _, err := conn.Get("/zookeeper/config")
			if err != nil {
				return err
			}
			name, file := listFile(t, s)
			for where, text := range map[string][]byte{"/zookeeper/config": config, name: file} {
				if got := strings.Join(serverLines.FindAllString(string(text)+"\n", -1), ""); got != want {
					return fmt.Errorf("%s has\n%swant\n%s", where, got, want)
				}
			}
			if n := metric(t, s, "server_list_differences"); n != 0 {
				return fmt.Errorf("server_list_differences is %v", n)
			}
			return nil
		})
		conn.Close()
	}
	poll.NoError(t, "doctor", func() error {
		out, err := clusterCommand(t, servers, "doctor")
		if err == nil && !saysHealthy.MatchString(out) {
			return errors.New(out)
		}
		return err
	})
}

// TestEditedListResizes goes from three servers to five and back, as docs/operations/membership.md describes it.
func TestEditedListResizes(t *testing.T) {
	forEachListFile(t, 5, func(t *testing.T, five []*ensemble.Server, load *goLoad) {
		three, added := five[:3], five[3:]
		rollOut(t, load, added, five)
		noError(t, checkVoters(t, three))
		rollOut(t, load, three, five)
		awaitListed(t, five)

		makeLeader(t, five, added[1]) // the leader will have to remove itself
		three[0].Kill()
		three[1].Kill()
		load.advance() // the quorum needs both new votes
		restartServers(t, three[:2]...)

		rollOut(t, load, three, three)
		awaitVoters(t, three)
		for _, s := range added {
			noError(t, s.Terminate())
		}
		awaitListed(t, three)
		three[2].Kill() // two are no quorum of four or five
		load.verifyKept(three[:2])
	})
}

package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/client"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/zk"
)

// newTrio starts three servers, and points the shell's environment to the first.
func newTrio(t *testing.T) (servers []*historyServer) {
	var peers, admins []string
	for id := 1; id <= 3; id++ {
		peers = append(peers, fmt.Sprintf("%d=127.0.0.1:%s", id, clitest.UnusedPort(t)))
	}
	for id := 1; id <= 3; id++ {
		port, admin := clitest.UnusedPort(t), clitest.UnusedPort(t)
		launch(t, "serve", "--log-level", "error", "--client-address", "127.0.0.1", "--client-port", port,
			"--admin-address", "127.0.0.1", "--admin-port", admin, "--data-dir", t.TempDir(),
			"--id", fmt.Sprint(id), "--peers", strings.Join(peers, ","))
		servers = append(servers, &historyServer{t, "127.0.0.1:" + port, "127.0.0.1:" + admin})
		admins = append(admins, "127.0.0.1:"+admin)
	}
	for _, s := range servers {
		awaitMode(t, s.client)
	}
	t.Setenv(cliutil.ServerVariable, servers[0].client)
	t.Setenv(cliutil.AdminVariable, strings.Join(admins, ","))
	return servers
}

// decoded runs a command line with --json.
func decoded[T any](s *historyServer, line string) (answer T) {
	s.t.Helper()
	if err := json.Unmarshal([]byte(s.expect(0, line+" --json")), &answer); err != nil {
		s.t.Fatal(err)
	}
	return answer
}

func TestClientsOfAnEnsemble(t *testing.T) {
	servers := newTrio(t)
	servers[0].do("create /small", "create /large "+strings.Repeat("x", 50_000))
	var bobs []*client.Client
	for _, at := range servers {
		bobs = append(bobs, sessionAt(t, at.client, digestLogin("bob:secret")))
	}
	ann := sessionAt(t, servers[2].client, digestLogin("ann:secret"))

	t.Run("top", func(t *testing.T) {
		s := &historyServer{t: t}
		// On her own server ann sends the most requests, but bob does in the ensemble.
		read := func(c *client.Client, path string, n int) {
			err := c.Sync(t.Context(), "/")
			for range n {
				_, _, failed := c.Get(t.Context(), path)
				err = errors.Join(err, failed)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		read(ann, "/large", 40)
		for _, bob := range bobs {
			read(bob, "/small", 30)
		}
		for flags, want := range map[string]string{
			"--per-server=false --by requests": "digest:bob", "--per-server=false --by bytes-out": "digest:ann",
			"--by requests --admin " + servers[2].admin: "digest:ann",
		} {
			if top := decoded[metrics.Top](s, "top -n 1 "+flags); len(top.Users) != 1 || top.Users[0].User != want {
				t.Errorf("%s: %+v, want %s", flags, top.Users, want)
			}
		}
		s.expect(0, "top --by bytes -n 1", "^3 servers", "^/large", "!^/small")
		s.expect(cliutil.ExitUsage, "top --by weight")
	})

	t.Run("sessions", func(t *testing.T) {
		s := &historyServer{t: t}
		hashed := strings.TrimSuffix(digestOf(t, "ann"), ":cdrwa")
		for flags, want := range map[string]string{
			"--user bob": "1 2 3", "--user digest:ann": "3", "--user " + hashed: "3", "--user sasl:ann": "",
			"--address 127.0.0.0/8": "1 2 3 3", "--address 192.0.2.1": "", "--old-password": "",
		} {
			var got []string
			for _, one := range decoded[[]adminserver.Session](s, "cluster sessions "+flags) {
				got = append(got, fmt.Sprint(one.Server))
			}
			if slices.Sort(got); strings.Join(got, " ") != want {
				t.Errorf("%s: sessions on the servers %q, want %q", flags, got, want)
			}
		}
		s.expect(0, "cluster sessions", "digest:ann$", "!"+regexp.QuoteMeta(hashed))
		s.expect(cliutil.ExitUsage, "cluster sessions --address 192.0.2")
	})

	t.Run("log-level", func(t *testing.T) {
		s := &historyServer{t: t}
		s.expect(0, "cluster log-level warn --admin "+servers[1].admin, "^server 2: warn$", "!server 1")
		s.expect(0, "cluster log-level", "^server 1: error$", "^server 2: warn$", "^server 3: error$")
		s.expect(cliutil.ExitUsage, "cluster log-level loud")
		s.do("cluster log-level error")
	})

	t.Run("block", func(t *testing.T) {
		s := &historyServer{t: t}
		for i, c := range append(bobs, ann) {
			_, err := c.Create(t.Context(), fmt.Sprint("/small/", i), nil, client.CreateOptions{Mode: zk.ModeEphemeral})
			if err != nil {
				t.Fatal(err)
			}
		}
		s.expect(0, "cluster block --user bob --dry-run", "would block user:bob", "this ends: 3")
		s.expect(0, "cluster block", "!bob")
		s.do("get /small" + asBob)
		s.expect(0, "cluster block --user bob", "^blocked user:bob")
		poll.NoError(t, "only ann's ephemeral znode is left", func() error {
			names, _, err := ann.Children(t.Context(), "/small")
			return poll.Expect(slices.Equal(names, []string{"3"}), "%q, %v", names, err)
		})
		for _, at := range servers {
			s.expect(0, "cluster block --admin "+at.admin, "^user:bob$")
			s.expect(cliutil.ExitNoAuth, "get /small --server "+at.client+asBob)
		}
		s.expect(cliutil.ExitNoNode, "cluster unblock --user ann", "user:bob")
		s.expect(cliutil.ExitUsage, "cluster unblock")
		s.expect(0, "cluster unblock --user bob --dry-run", "would unblock")
		s.expect(0, "cluster unblock --user bob", "^unblocked user:bob")
		s.do("get /small" + asBob)
	})
}

func TestRebalance(t *testing.T) {
	testenv.Long(t) // each round takes a second
	const clients = 6
	servers := newTrio(t)
	s := servers[0]
	all := servers[0].client + "," + servers[1].client + "," + servers[2].client
	var sessions []*client.Client
	poll.Until(t, "all clients are on the first server", func() bool {
		for range 3 * clients {
			c := sessionAt(t, all, client.Options{})
			if len(sessions) < clients && c.State().Server == s.client {
				sessions = append(sessions, c)
			} else {
				_ = c.Close()
			}
		}
		return len(sessions) == clients
	})
	count := func(at *historyServer) (n int) {
		for _, c := range sessions {
			if c.Sync(t.Context(), "/") == nil && c.State().Server == at.client {
				n++
			}
		}
		return n
	}
	s.expect(0, "cluster rebalance --dry-run", "would move at least 4")
	if n := count(s); n != clients {
		t.Fatalf("%d clients are left after a dry run", n)
	}
	s.do("cluster rebalance")
	poll.Until(t, "each server has its share, and no session is lost", func() bool {
		return !slices.ContainsFunc(servers, func(at *historyServer) bool { return count(at) != clients/3 })
	})
	s.expect(0, "cluster rebalance", "^closed 0$")
}

func TestQuotaOnUsage(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create /team", "quota set /team --request-rate 1000 --byte-rate 1MiB --watches 1 --ephemerals 1 --nodes 9")
	s.expect(0, "quota list", `^1000 +1048576 +1 +1 +/team$`)
	for _, flag := range []string{"--request-rate 0", "--byte-rate 0", "--watches -1", "--ephemerals -1"} {
		s.expect(cliutil.ExitUsage, "quota set /team "+flag, "at least")
	}
	c := sessionAt(t, s.client, client.Options{})
	for i, want := range []error{nil, zk.ErrSystem} {
		_, created := c.Create(t.Context(), fmt.Sprint("/team/", i), nil, client.CreateOptions{Mode: zk.ModeEphemeral})
		_, _, _, watched := c.ExistsW(t.Context(), fmt.Sprint("/team/", i))
		if !errors.Is(created, want) || !errors.Is(watched, want) {
			t.Fatalf("%v and %v, want %v", created, watched, want)
		}
	}
	s.do("quota delete /team --watches")
	s.expect(0, "quota list", `^1000 +1048576 +- +1 +/team$`)
	if _, _, _, err := c.ExistsW(t.Context(), "/team/1"); err != nil {
		t.Error(err)
	}
}

func TestSessionsWithAnOldPassword(t *testing.T) {
	second := run(t.Context(), "two\n", "sasl-user", "bob").out
	s := newHistoryServer(t, "--sasl-users", clitest.SecretFile(t, "bob plain one\n"+second))
	var want []string
	for _, mechanism := range []string{"DIGEST-MD5", "SCRAM-SHA-256"} {
		for _, password := range []string{"one", "two"} {
			login := &client.SASL{Mechanism: mechanism, User: "bob", Password: password}
			c := sessionAt(t, s.client, client.Options{SASL: login})
			if password == "one" {
				want = append(want, cliutil.Hex(c.SessionID()))
			}
		}
	}
	var got []string
	for _, one := range decoded[[]adminserver.Session](s, "cluster sessions --old-password --admin "+s.admin) {
		got = append(got, one.ID)
	}
	if !slices.Equal(got, want) {
		t.Errorf("the sessions %q, want %q", got, want)
	}
}

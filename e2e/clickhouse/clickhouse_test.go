package clickhouse

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

const (
	createMap  = "create table d.k (k UInt32, v UInt32) engine=KeeperMap('/k') primary key k"
	insertRows = "insert into d.k select number, 1 from numbers(1000)"
	createTree = "create table d.r (k UInt32) engine=ReplicatedMergeTree('/tables/r', 'one') order by k"
	dropTree   = "drop table d.r sync"
	sumRows    = "select count(), sum(v) from d.k"
	xid64      = "<use_xid_64>true</use_xid_64>"
	compressed = "<use_compression>true</use_compression>"

	// batched is more requests than a statement over 1,000 rows takes with the extensions.
	batched = 20
)

func startServers(t *testing.T, extensions bool, config ...string) *ensemble.Ensemble {
	t.Helper()
	if os.Getenv("GOPHERWOOD_CLICKHOUSE") == "" {
		t.Skip("runs with `make clickhouse` (GOPHERWOOD_CLICKHOUSE=1)")
	}
	config = append(config, "maxSessionTimeout=30000", fmt.Sprintf("keeperExtensions=%v", extensions))
	return ensemble.Start(t, ensemble.Options{Servers: 3, Config: config})
}

func connect(t *testing.T, e *ensemble.Ensemble) *client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), e.Connect(), client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// wantCode reads a node as an anonymous client, after all earlier writes.
func wantCode(t *testing.T, c *client.Client, path string, want error) {
	t.Helper()
	if err := c.Sync(t.Context(), "/"); err != nil {
		t.Fatal(err)
	}
	if _, _, err := c.Get(t.Context(), path); !errors.Is(err, want) {
		t.Errorf("%s: %v, want %v", path, err, want)
	}
}

// fillMap checks that a KeeperMap works, and that the client has found the extensions.
func (p *process) fillMap() {
	p.Helper()
	p.run(createMap)
	if n := p.requests(insertRows, ""); n > batched {
		p.Errorf("an insert takes %d requests", n)
	}
	p.expect(sumRows, "1000\t1000")
}

// TestStatements logs the request counts of docs/reference/benchmarks.md.
func TestStatements(t *testing.T) {
	steps := []struct {
		name, statement, want string
		batches               bool
	}{
		{"KeeperMap: create", createMap, "", false},
		{"KeeperMap: insert 1,000 rows", insertRows, "", true},
		{"KeeperMap: scan 1,000 rows", sumRows, "1000\t1000", true},
		{"KeeperMap: look up 100 keys, 50 missing", "select count() from d.k where k in (select number + 950 from numbers(100))", "50", true},
		{"KeeperMap: update 500 rows", "alter table d.k update v = 3 where k % 2 = 0", "", true},
		{"KeeperMap: delete 100 rows", "alter table d.k delete where k % 10 = 1", "", true},
		{"KeeperMap: scan 900 rows", sumRows, "900\t1900", true},
		{"KeeperMap: drop", "drop table d.k sync", "", false},
		{"generateSerialID", "select groupArray(generateSerialID('s')) from numbers(3)", "[0,1,2]", false},
		{"generateSerialID again", "select generateSerialID('s')", "3", false},
		{"ReplicatedMergeTree: create", createTree, "", false},
		{"ReplicatedMergeTree: drop", dropTree, "", false},
	}
	counts := map[bool][]int{}
	for _, extensions := range []bool{false, true} {
		ok := t.Run(fmt.Sprintf("keeperExtensions=%v", extensions), func(t *testing.T) {
			e := startServers(t, extensions)
			p, c := startClickHouse(t, e.Servers, ""), connect(t, e)
			for _, s := range steps {
				if s.statement == dropTree {
					wantCode(t, c, "/tables/r/replicas/one", nil)
				}
				n := p.requests(s.statement, s.want)
				if counts[extensions] = append(counts[extensions], n); s.batches && extensions != (n <= batched) {
					t.Errorf("%s takes %d requests", s.name, n)
				}
			}
			for _, path := range []string{"/maps/k", "/tables/r", "/keeper"} {
				wantCode(t, c, path, zk.ErrNoNode)
			}
			if sessions := p.event("ZooKeeperInit"); sessions != 1 {
				t.Errorf("ClickHouse needed %d sessions", sessions)
			}
		})
		if !ok {
			return
		}
	}
	for i := range min(len(counts[false]), len(counts[true])) {
		t.Logf("%-42s %5d requests without the extensions, %5d with them", steps[i].name, counts[false][i], counts[true][i])
	}
}

// An insert is one multi, so it is bounded by jute.maxbuffer and by the operations of a multi.
func TestLargeInserts(t *testing.T) {
	for setting, c := range map[string]struct{ fits, fails int }{"jute.maxbuffer=1048575": {10_000, 20_000}, "jute.maxbuffer=16000000": {60_000, 70_000}} {
		t.Run(setting, func(t *testing.T) {
			p := startClickHouse(t, startServers(t, true, setting).Servers, "")
			p.run(createMap)
			const insert = "insert into d.k select number + %d, 1 from numbers(%d) settings insert_keeper_max_retries = 0"
			if _, err := p.try(fmt.Sprintf(insert, c.fits, c.fails)); err == nil {
				t.Errorf("%d rows fit", c.fails)
			}
			p.run(fmt.Sprintf(insert, 0, c.fits))
			p.expect("select count() from d.k", strconv.Itoa(c.fits))
		})
	}
}

// ClickHouse removes a subtree in steps when removeRecursive fails for its limit.
func TestDropAboveTheLimit(t *testing.T) {
	e := startServers(t, true)
	p, c := startClickHouse(t, e.Servers, ""), connect(t, e)
	p.run(createTree)
	wantCode(t, c, "/tables/r/replicas/one/flags", nil)
	for i := range 1500 {
		if _, err := c.Create(t.Context(), fmt.Sprintf("/tables/r/replicas/one/flags/%d", i), nil, client.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if err := e.CatchUp(); err != nil {
		t.Fatal(err)
	}
	p.run(dropTree)
	wantCode(t, c, "/tables/r", zk.ErrNoNode)
}

func TestHandshakes(t *testing.T) {
	for name, settings := range map[string]string{"xid64": xid64, "compression": compressed, "both": xid64 + compressed} {
		t.Run(name, func(t *testing.T) {
			p := startClickHouse(t, startServers(t, true).Servers, settings)
			p.fillMap()
			p.run(createTree)
			p.run(dropTree)
		})
	}
}

func TestXid64NeedsTheExtensions(t *testing.T) {
	e := startServers(t, false)
	if _, err := startClickHouse(t, e.Servers[:1], xid64).try("select generateSerialID('s') settings keeper_max_retries = 0"); err == nil {
		t.Error("ClickHouse connects")
	}
	if log := e.Servers[0].LogTail(); !strings.Contains(log, "set keeperExtensions=true") {
		t.Errorf("the server does not say why:\n%s", log)
	}
}

func TestAuthenticationAndChroot(t *testing.T) {
	e := startServers(t, true)
	c := connect(t, e)
	if _, err := c.Create(t.Context(), "/tenant", nil, client.CreateOptions{}); err != nil {
		t.Fatal(err)
	}
	if err := e.CatchUp(); err != nil {
		t.Fatal(err)
	}
	p := startClickHouse(t, e.Servers, xid64+"<root>/tenant</root><identity>clickhouse:secret</identity>")
	p.fillMap()
	wantCode(t, c, "/tenant/maps/k", zk.ErrNoAuth)
	wantCode(t, c, "/maps", zk.ErrNoNode)
	p.run(createTree)
	p.run(dropTree)
	wantCode(t, c, "/tenant/tables/r", zk.ErrNoNode)
}

// ClickHouse keeps its session if it is connected to a follower. If it loses its server it opens another one, and finds
// the extensions again.
func TestLeaderKill(t *testing.T) {
	for name, sessions := range map[string]int{"at a follower": 1, "at the leader": 2} {
		t.Run(name, func(t *testing.T) {
			e := startServers(t, true)
			leader, err := e.Leader()
			if err != nil {
				t.Fatal(err)
			}
			servers := slices.DeleteFunc(slices.Clone(e.Servers), func(s *ensemble.Server) bool { return s == leader })
			if sessions > 1 {
				servers = slices.Insert(servers, 0, leader)
			}
			p := startClickHouse(t, servers, xid64+"<zookeeper_load_balancing>in_order</zookeeper_load_balancing>")
			p.fillMap()
			leader.Kill()
			const more = "insert into d.k select number + 1000, 2 from numbers(1000)"
			poll.Options{Interval: 100 * time.Millisecond}.NoError(t, "an insert after the failover", func() error {
				_, err := p.try(more)
				return err
			})
			if n := p.requests(sumRows, "2000\t3000"); n > batched {
				t.Errorf("a scan takes %d requests", n)
			}
			if got := p.event("ZooKeeperInit"); min(got, 2) != sessions {
				t.Errorf("ClickHouse opened %d sessions, want %d", got, sessions)
			}
		})
	}
}

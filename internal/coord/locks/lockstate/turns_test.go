package lockstate

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/locks/locknode"
)

const (
	uuid1 = "0f8fad5b-d9cb-469f-a165-70867728950e"
	uuid2 = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
	hex1  = "38553bd6d1d57f710ae70ddcc3d24715"
	hex2  = "a1b2c3d4e5f60718293a4b5c6d7e8f90"
)

// nodes are of a session each, from 1 on, made in this order. A ! before a name makes the node last; "7 " gives it
// to session 7.
func nodes(names ...string) (all []Node) {
	for i, name := range names {
		n := Node{Name: name, Session: int64(i + 1), MadeMs: int64(i)}
		if rest, ok := strings.CutPrefix(name, "!"); ok {
			n.Name, n.Session = rest, 0
		} else if rest, ok := strings.CutPrefix(name, "7 "); ok {
			n.Name, n.Session = rest, 7
		}
		all = append(all, n)
	}
	return all
}

// in are the indexes of nodes in all, as text.
func in(all, some []Node) string {
	var at []int
	for _, n := range some {
		at = append(at, slices.Index(all, n))
	}
	return fmt.Sprint(at)
}

func TestRead(t *testing.T) {
	for _, c := range []struct {
		title    string
		names    []string
		kind, by string
		holders  string // indexes in names
		waiting  string
		problems []string // what the sentences have, in their order
	}{
		{"Curator's lock", []string{"_c_" + uuid2 + "-lock-0000000013", "_c_" + uuid1 + "-lock-0000000012"},
			locknode.Lock, "Curator Gopherwood", "[1]", "[0]", nil},
		{"go-zookeeper's", []string{"_c_" + hex1 + "-lock-0000000000", "_c_" + hex2 + "-lock-0000000001"},
			locknode.Lock, "go-zookeeper", "[0]", "[1]", nil},
		{"kazoo's with Curator's names", []string{hex1 + "-lock-0000000004", "_c_" + hex2 + "-lock-0000000003"},
			locknode.Lock, "go-zookeeper kazoo with Curator's names", "[1]", "[0]", nil},
		{"written by hand", []string{"lock-0000000004", "web1-lock-0000000003", "7 web1-lock-0000000005", "7 web1-lock-0000000006"},
			locknode.Lock, "custom application code", "[1]", "[0 2 3]", nil},
		{"LeaderLatch", []string{"_c_" + uuid1 + "-latch-0000000024", "_c_" + uuid2 + "-latch-0000000025"},
			locknode.Election, "Curator Gopherwood", "[0]", "[1]", nil},
		{"readers before a writer", []string{"_c_a-__READ__0000000001", "_c_b-__READ__0000000002", "_c_c-__WRIT__0000000003", "_c_d-__READ__0000000004"},
			locknode.ReadWrite, "Curator Gopherwood", "[0 1]", "[2 3]", nil},
		{"a writer who reads, too", []string{"7 _c_a-__READ__0000000003", "7 _c_b-__WRIT__0000000003", "_c_c-__READ__0000000004"},
			locknode.ReadWrite, "Curator Gopherwood", "[1 0]", "[2]", nil},
		{"Curator's semaphore", []string{"_c_" + uuid1 + "-lease-0000000001", "_c_" + uuid2 + "-lease-0000000002"},
			locknode.Semaphore, "Curator Gopherwood", "[0 1]", "[]", nil},
		{"kazoo's lock", []string{hex1 + "__lock__0000000010", hex2 + "__lock__0000000009", "lease_holder"},
			locknode.Lock, "kazoo Gopherwood", "[1]", "[0]", nil},
		{"kazoo's readers", []string{hex1 + "__lock__0000000010", hex2 + "__rlock__0000000011"},
			locknode.ReadWrite, "kazoo Gopherwood", "[0]", "[1]", nil},
		{"Solr's overseer", []string{"72057594037927938-10.0.0.2:8983_solr-n_0000000004", "72057594037927937-10.0.0.1:8983_solr-n_0000000003"},
			locknode.Election, "Solr", "[1]", "[0]", nil},
		{"two replicas of a shard on a server of Solr's", []string{"7 72057594037927937-core_node3-n_0000000001", "7 72057594037927937-core_node5-n_0000000002"},
			locknode.Election, "Solr", "[0]", "[1]", nil},
		{"ZooKeeper's WriteLock in Java and C", []string{"x-72057594037927937-0000000002", "x--6917529027641081856-0000000001", "x-0100000000000abc-0000000003"},
			locknode.Lock, "ZooKeeper's recipes", "[1]", "[0 2]", nil},
		{"ZooKeeper's LeaderElectionSupport", []string{"n_0000000002", "n_0000000001"},
			locknode.Election, "ZooKeeper's recipes", "[1]", "[0]", nil},
		{"Accumulo", []string{"zlock#" + uuid1 + "#0000000001", "zlock#" + uuid2 + "#0000000000"},
			locknode.Lock, "Accumulo", "[1]", "[0]", nil},
		{"BookKeeper's auditor", []string{"V_0000000001", "V_0000000000"}, locknode.Election, "BookKeeper", "[1]", "[0]", nil},
		{"Mesos's masters", []string{"json.info_0000000013", "json.info_0000000012", "log_replicas"}, locknode.Election, "Mesos", "[1]", "[0]", nil},
		{"ClickHouse", []string{"leader_election-0000000000"}, locknode.Election, "ClickHouse", "[0]", "[]", nil},
		{"Hive", []string{"LOCK-SHARED-0000000000", "LOCK-SHARED-0000000001", "LOCK-EXCLUSIVE-0000000002"}, locknode.ReadWrite, "Hive", "[0 1]", "[2]", nil},
		{"zk for Ruby", []string{"ex0000000000", "sh0000000001"}, locknode.ReadWrite, "Ruby's zk", "[0]", "[1]", nil},

		{"the numbers end", []string{"a-lock--2147483648", "b-lock-2147483647", "c-lock-2147483646"},
			locknode.Lock, "custom application code", "[2]", "[1 0]", []string{"overflowed past 2147483647"}},
		{"they have ended", []string{"a-lock--999999999", "b-lock--1000000000"},
			locknode.Lock, "custom application code", "[1]", "[0]", []string{"is negative, as in \"b-lock--1000000000\""}},
		{"they begin at 0 again", []string{"a-lock-0000000000", "b-lock--000000001"},
			locknode.Lock, "custom application code", "[1]", "[0]", []string{"is negative,"}},
		{"they will end", []string{"a-lock-2000000000"}, locknode.Lock, "custom application code", "[0]", "[]", []string{"is at 2000000000"}},

		{"Curator's and kazoo's", []string{"_c_" + uuid1 + "-lock-0000000012", hex1 + "__lock__0000000013", "_c_" + uuid2 + "-lock-0000000014"},
			locknode.Lock, "Curator Gopherwood kazoo", "[0 1]", "[2]", []string{"Curator's locks and kazoo's locks ignore each other's nodes."}},
		{"a lock and an election", []string{"!_c_" + uuid1 + "-latch-0000000001", "_c_" + uuid2 + "-lock-0000000002", "x-1-0000000003"},
			locknode.Election, "Curator Gopherwood ZooKeeper's recipes", "[0 1 2]", "[]",
			[]string{"Curator's elections, Curator's locks and locks of ZooKeeper's own recipes", "not an ephemeral node"}},
		{"nodes that last", []string{"!a-lock-0000000001", "b-lock-0000000002", "!c-lock-0000000003"},
			locknode.Lock, "custom application code", "[0]", "[1 2]", []string{"2 nodes are not ephemeral, the first is \"a-lock-0000000001\""}},
		{"twice by one creation", []string{"7 _c_" + uuid1 + "-lock-0000000001", "7 _c_" + uuid1 + "-lock-0000000002"},
			locknode.Lock, "Curator Gopherwood", "[0]", "[1]", []string{"Session 0x7 is queued twice"}},
		{"two threads", []string{"7 _c_" + uuid1 + "-lock-0000000001", "7 _c_" + uuid2 + "-lock-0000000002"},
			locknode.Lock, "Curator Gopherwood", "[0]", "[1]", nil},
		{"twice in an election", []string{"7 _c_" + uuid1 + "-latch-0000000001", "7 _c_" + uuid2 + "-latch-0000000002"},
			locknode.Election, "Curator Gopherwood", "[0]", "[1]", []string{"Session 0x7 is queued twice"}},
		{"a node in go-zookeeper's way", []string{"_c_" + hex1 + "-lock-0000000000", "notes", "config"},
			locknode.Lock, "go-zookeeper", "[0]", "[]", []string{"while the unrelated node \"config\""}},
	} {
		t.Run(c.title, func(t *testing.T) {
			all := nodes(c.names...)
			q, ok := Read(all)
			if by := strings.Join(q.By, " "); !ok || q.Kind != c.kind || by != c.by {
				t.Errorf("%q by %q, %v", q.Kind, by, ok)
			}
			if h, w := in(all, q.Holders), in(all, q.Waiting); h != c.holders || w != c.waiting {
				t.Errorf("%s hold, %s wait", h, w)
			}
			if len(q.Problems) != len(c.problems) {
				t.Fatalf("%d problems: %q", len(q.Problems), q.Problems)
			}
			for i, want := range c.problems {
				if !strings.Contains(q.Problems[i], want) {
					t.Errorf("%q is no problem, but %q", want, q.Problems[i])
				}
			}
		})
	}
}

// others are names that look a little like places.
var others = []string{
	"", "0000000001", "member_0000000001", "queue-0000000001", "entry-100-0000000001", "x-0000000001", "x-y-0000000001", "sha0000000001", "-n_",
	"x-lock-000000001", "x-lock-+000000001", "x-lock-99999999999", "x-lock-9999999999", "x-lock--9999999999", "lock-", hex1, hex1 + "__party__", "en_0000000001",
}

func TestOthers(t *testing.T) {
	for _, name := range others {
		if IsPlace(name) {
			t.Errorf("%q is a place", name)
		}
	}
	if q, ok := Read(nodes(others...)); ok {
		t.Errorf("%+v", q)
	}
}

func TestOffice(t *testing.T) {
	for path, want := range map[string]string{
		"/controller":       "Kafka's controller",
		"/kafka/controller": "Kafka's controller",
		"/hbase/master":     "HBase's master", "/hbase-unsecure/master": "HBase's master",
		"/service/batman/leader":                            "Patroni's leader of batman",
		"/service/batman/12/leader":                         "Patroni's leader of batman, a Citus group",
		"/hadoop-ha/ns1/ActiveStandbyElectorLock":           "HDFS's active NameNode of ns1",
		"/yarn-leader-election/rm/ActiveStandbyElectorLock": "YARN's active ResourceManager of rm",
		"/else/where/ActiveStandbyElectorLock":              "Hadoop's active server of where",
		"/solr/overseer_elect/leader":                       "Solr's overseer",
		"/collections/books/leaders/shard1/leader":          "Solr's leader of books, shard1",
		"/pinot/CONTROLLER/LEADER":                          "Helix's controller of pinot",
		"/loadbalance/leader":                               "Pulsar's load manager leader",
		"/jobs/mailer/leader/election/instance":             "ElasticJob's leader of mailer",
		"/otter/canal/destinations/example/running":         "Canal's server of example",
		"/otter/canal/destinations/example/1001/running":    "Canal's client of example, 1001",
		"/":                              "",
		"":                               "",
		"controller":                     "",
		"/app/controller":                "",
		"/master":                        "",
		"/service/a/b/leader":            "",
		"/app/service/a/leader":          "",
		"/leader":                        "",
		"/ActiveStandbyElectorLock":      "",
		"/service/batman/members/leader": "",
		"/hbase/master/x":                "",
		"/service/%s/leader":             "Patroni's leader of %s",
		"/collections/books/leaders/shard1/leader/0000000001": "",
	} {
		if what, ok := Office(path); what != want || ok != (want != "") {
			t.Errorf("%s is %q, %v; want %q", path, what, ok, want)
		}
	}
}

func TestIsPlaceAllocatesNothing(t *testing.T) {
	names := append(slices.Clone(others), "_c_"+uuid1+"-lock-0000000012", "a-lock--2147483648", "x-1-0000000001")
	if n := testing.AllocsPerRun(100, func() {
		for _, name := range names {
			IsPlace(name)
		}
	}); n > 0 {
		t.Errorf("%v allocations", n)
	}
}

func TestEndsOffice(t *testing.T) {
	for _, o := range offices {
		if last := o.path[strings.LastIndexByte(o.path, '/')+1:]; !endsOffice(last) {
			t.Errorf("%s is never found: endsOffice does not know %s", o.path, last)
		}
	}
}

func BenchmarkIsPlace(b *testing.B) {
	for _, name := range []string{"billing", "member_0000000001", "_c_" + uuid1 + "-lock-0000000012"} {
		b.Run(name[:3], func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				IsPlace(name)
			}
		})
	}
}

func BenchmarkRead(b *testing.B) {
	for _, n := range []int{1_000, 100_000} {
		all := make([]Node, n)
		for i := range all {
			all[i] = Node{Name: fmt.Sprintf("%032x-lock-%010d", i, i), Session: 1}
		}
		rand.New(rand.NewPCG(1, 2)).Shuffle(n, func(i, j int) { all[i], all[j] = all[j], all[i] })
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				Read(all)
			}
		})
	}
}

package adminserver

import (
	"regexp"
	"runtime"
	"strings"
	"testing"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

func TestFourLetterWords(t *testing.T) {
	r := newRig(t, 3, nil)
	leader := r.leader()
	c := r.client(leader)
	r.create(c, "/a", "x", zk.ModeEphemeral)
	r.watch(c, "/a")
	poll.Until(r.t, "the members' addresses are written", func() bool {
		return strings.Count(leader.srv.EnsembleConfig(), ";127.0.0.1:") == 3
	})
	r.synced(leader, 2)
	for word, want := range map[string]string{
		"ruok": `^imok$`,
		"isro": `^rw$`,
		"srvr": `^Zookeeper version: 3\.9\.\d+-gopherwood-dev, built on .*\nLatency min/avg/max: \d+/\d+\.\d+/\d+\nReceived: \d+\nSent: \d+\nConnections: \d+\nOutstanding: 0\nZxid: 0x2\nMode: leader\nNode count: 6\nProposal sizes last/min/max: \d+/\d+/\d+\n$`,
		"stat": `(?s)^Zookeeper version: .*\nClients:\n /127\.0\.0\.1:\d+\[\d\]\(queued=0,recved=\d+,sent=\d+\)\n.*\nLatency min/avg/max: .*Mode: leader\nNode count: 6\n`,
		"cons": `(?s) /127\.0\.0\.1:\d+\[\d\]\(queued=0,recved=2,sent=2,sid=0x\d[0-9a-f]+,lop=EXIS,est=\d+,to=10000,lcxid=0x2,lzxid=0x2,lresp=\d+,llat=\d+,minlat=\d+,avglat=\d+,maxlat=\d+\)\n.*\n\n$`,
		"mntr": `(?s)^zk_version\t3\.9.*\nzk_server_state\tleader\n.*zk_znode_count\t6\nzk_watch_count\t1\nzk_ephemerals_count\t1\n.*zk_synced_followers\t2\n`,
		"conf": `(?s)^clientPort=\d+\n.*\ntickTime=2000\nmaxClientCnxns=0\nminSessionTimeout=4000\nmaxSessionTimeout=40000\n.*serverId=\d\n.*membership: \nserver\.1=`,
		"envi": `(?s)^Environment:\nzookeeper\.version=3\.9\.\d.*\nhost\.name=.*\nos\.name=` + runtime.GOOS + `\n`,
		"dirs": `^datadir_size: \d+\nlogdir_size: \d+\n$`,
		"wchs": `^1 connections watching 1 paths\nTotal watches:1\n$`,
		"dump": `^dump is not executed because it is not in the whitelist\.\n$`,
	} {
		poll.NoError(t, word+" matches", func() error { // a request may be counted after its reply
			got := r.word(leader, word)
			return poll.Expect(regexp.MustCompile(want).MatchString(got), "it says\n%s", got)
		})
	}
	if got := r.word(r.follower(), "srvr"); !strings.Contains(got, "\nMode: follower\n") || strings.Contains(got, "Proposal") {
		t.Errorf("another server:\n%s", got)
	}
}

// TestFourLetterWordsWithoutLeader asks a server that has no replica yet, and so knows no leader.
func TestFourLetterWordsWithoutLeader(t *testing.T) {
	srv, err := server.New(server.Config{})
	if err != nil {
		t.Fatal(err)
	}
	o := New(Config{}, srv)
	for word, want := range map[string]string{"ruok": "imok", "isro": "null", "srvr": notServing, "stat": notServing, "mntr": notServing} {
		if got := string(o.Word(word, nil)); got != want {
			t.Errorf("%s: %q", word, got)
		}
	}
}

// TestWatchesAndSessions: wchc, wchp and dump name sessions and paths, as text and over HTTP.
func TestWatchesAndSessions(t *testing.T) {
	r := newRig(t, 1, func(_ *server.Config, c *Config) { c.FourLetterWords = []string{"*"} })
	m := r.members[0]
	c := r.client(m)
	r.create(c, "/a", "x", zk.ModePersistent)
	r.create(c, "/e", "x", zk.ModeEphemeral)
	r.watch(c, "/a")
	id := hex(c.SessionID())
	for word, want := range map[string]string{
		"wchc": id + "\n\t/a\n\n",
		"wchp": "/a\n\t" + id + "\n\n",
	} {
		if got := r.word(m, word); got != want {
			t.Errorf("%s:\n%q\n%q", word, got, want)
		}
	}
	if got := r.word(m, "dump"); !strings.Contains(got, "Session Sets (1)/(1):\n1 expire at ") || !strings.Contains(got, "Sessions with Ephemerals (1):\n"+id+":\n\t/e\n") {
		t.Errorf("dump:\n%s", got)
	}
	if got := m.get("/commands/watches"); !strings.Contains(got, `"/a"`) {
		t.Errorf("watches: %s", got)
	}
	if got := m.get("/commands/dump"); !strings.Contains(got, `"/e"`) {
		t.Errorf("dump: %s", got)
	}
}

func TestAllowedWords(t *testing.T) {
	for _, c := range []struct {
		list     []string
		readOnly bool
		word     string
		want     bool
	}{
		{nil, false, "srvr", true},
		{nil, false, "isro", false},
		{[]string{"stat"}, false, "isro", false},
		{[]string{"stat"}, true, "isro", true},
		{[]string{"isro"}, false, "isro", true},
		{[]string{"*"}, false, "isro", true},
		{[]string{"*"}, true, "wchp", true},
		{[]string{"stat"}, true, "wchp", false},
	} {
		o := &Operator{cfg: Config{FourLetterWords: c.list}}
		o.limits.ReadOnly = c.readOnly
		if got := o.allows(c.word); got != c.want {
			t.Errorf("%s with the list %q, read-only mode %v: %v, want %v", c.word, c.list, c.readOnly, got, c.want)
		}
	}
}

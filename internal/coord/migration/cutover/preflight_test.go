package cutover

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/platform/test/virtualtime"
	"gopherwood/zk"
)

// TestPreflight wants the same finding from the dry run and the real one, and no reconfig after an error.
func TestPreflight(t *testing.T) {
	const refused, warned, unverified = preflight.Error, preflight.Warning, preflight.Unverified
	classic := func(w *world) { w.original = "server.1=zk1:2888:3888\n" }
	for _, tc := range []struct {
		prepare  func(w *world)
		config   string // key=value, added to a sound zoo.cfg
		severity preflight.Severity
		text     string
	}{
		{nil, "", unverified, "syncEnabled"},
		{nil, "", unverified, "rewrite their configuration"},
		{func(w *world) { w.members[2].down = true }, "", refused, "no contact with new server 3"},
		{func(w *world) { w.members[2].hidden = true }, "", unverified, "admin ports were not reached"},
		{stopped(1), "", refused, "1 (zk1) does not answer"},
		{func(w *world) { w.server(2).version = "3.5.2" }, "", refused, "3.5.3 or later"},
		{func(w *world) { w.server(2).noReconfig = true }, "", refused, "2 (zk2) runs without reconfigEnabled"},
		{func(w *world) { w.access.Reconfig = zk.ErrReconfigDisabled }, "", refused, "leader runs without reconfigEnabled"},
		{func(w *world) { w.access.Reconfig = zk.ErrReconfigInProgress }, "", refused, "in progress"},
		{func(w *world) { w.access.Write = zk.ErrNoAuth }, "", refused, "credentials"},
		{func(w *world) { w.access.SkipACL = true }, "", refused, "skipACL"},
		{func(w *world) { w.access.SkipACLUnknown = true }, "", unverified, "skipACL"},
		{func(w *world) { w.members[1].settings.SkipACL = true }, "", warned, "no longer be enforced"},
		{func(w *world) { w.members[1].settings.TLS = true }, "", warned, "1 and 2 differ in TLS"},
		{func(w *world) { w.maxSession = time.Minute }, "", warned, "from 4s to 1m0s"},
		{func(w *world) { w.minSession = time.Second }, "", warned, "from 1s to 40s"},
		{func(w *world) { w.firewall = true }, "", refused, "can't connect"},
		{classic, "", warned, "Curator"},
		{nil, "syncEnabled=false", refused, "syncEnabled"},
		{nil, "reconfigEnabled=false", refused, "lacks reconfigEnabled"},
		{nil, "localSessionsEnabled=TRUE", refused, "local sessions"},
		{nil, "skipACL=yes", refused, "skipACL"},
		{nil, "secureClientPort=2281", refused, "TLS"},
		{nil, "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider", refused, "SASL"},
		{nil, "DigestAuthenticationProvider.superDigest=super:x", warned, "superDigest"},
		{nil, "jute.maxbuffer=0x400000", warned, "jute.maxbuffer=4194304"},
		{nil, "maxClientCnxns=0", warned, "maxClientCnxns"},
		{nil, "enforceQuota=true", warned, "enforceQuota"},
		{nil, "initLimit=30", warned, "90000 ms"},
	} {
		for _, dry := range []bool{true, false} {
			virtualtime.Test(t, func(t *testing.T) {
				var o Options
				if key, value, ok := strings.Cut(tc.config, "="); ok {
					o.Configs = []ZooKeeperConfig{{"zoo.cfg", map[string]string{"reconfigEnabled": "true"}}}
					o.Configs[0].Values[key] = value
				}
				w, err := switchWith(3, func(*world) Options { return o }).play(t, scenario{prepare: func(w *world) {
					if w.dryRun = dry; tc.prepare != nil {
						tc.prepare(w)
					}
				}}, nil)
				found := slices.ContainsFunc(w.findings, func(x preflight.Finding) bool { return x.Severity == tc.severity && strings.Contains(x.Text, tc.text) })
				if !found || (err != nil) != (tc.severity == refused) || err != nil && slices.Contains(w.calls, "reconfig") {
					t.Errorf("want %s %q; dry run %v returned %v:\n%s", tc.severity, tc.text, dry, err, &w.out)
				}
				if strings.Contains(w.out.String(), "\x1b") || err != nil && strings.Contains(err.Error(), "\x1b") {
					t.Errorf("an escape sequence was printed: %q, %q", &w.out, err)
				}
			})
		}
	}
}

func TestSwitchKeepsItsJoin(t *testing.T) {
	switchByReconfig.test(t, []scenario{{
		name: "slow checks outlast the lease",
		prepare: func(w *world) {
			w.members[0].slowCheck = 25 * time.Second
			w.faultsOn["reconfig"] = lateEffect
		},
		actions: "/join, reconfig", state: "leading",
	}})
}

func TestSwitchLeavesAfterInterruption(t *testing.T) {
	switchByReconfig.test(t, []scenario{{
		name: "before the reconfig", prepare: inject("preflight 252", cancelAfter),
		actions: "/join, /join?off=1", state: "following", errText: "interrupted. Now ZooKeeper is the source of truth. Repeat",
	}, {
		name: "not after it", prepare: inject("reconfig", cancelAfter), actions: "/join, reconfig", state: "leading", errText: "in doubt",
	}, {
		name: "the firewall closes after the checks", prepare: func(w *world) { w.before["reconfig"] = func() { w.firewall = true } },
		actions: anyActions, state: "elected", errText: "Missing: server 1,2,3", output: []string{"firewall", "--by-stopping", "--by-files"},
	}})
}

func TestSwitchPublishesNoClientPorts(t *testing.T) {
	switchByReconfig.test(t, []scenario{{
		name: "advertise=none", actions: "/join, reconfig", state: "leading", output: []string{"warnings: 0", "new1:2888:3888:participant\n"},
		prepare: func(w *world) {
			w.original = "server.1=zk1:2888:3888\n"
			for _, z := range w.servers {
				z.ClientPort = 0
			}
			for _, m := range w.members {
				m.noPort = true
			}
		},
	}})
}

func TestParseGone(t *testing.T) {
	for text, want := range map[string]Gone{"": "", "all": AllGone, " 2, 03,2": "2,3"} {
		if got, err := ParseGone(text); got != want || err != nil {
			t.Errorf("ParseGone(%q) = %q, %v", text, got, err)
		}
	}
	for _, text := range []string{"zk2", "1,", "-1", "1,all"} {
		if _, err := ParseGone(text); !isUsage(err) {
			t.Errorf("ParseGone(%q): %v", text, err)
		}
	}
	for _, gone := range []Gone{"4", AllGone} {
		virtualtime.Test(t, func(t *testing.T) {
			if _, err := switchByStopping(3, func(o *Options) { o.Gone = gone }).play(t, scenario{}, nil); !isUsage(err) {
				t.Errorf("--gone %s: %v", gone, err)
			}
		})
	}
}

package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"gopherwood/internal/platform/cliutil"
)

// Commands never leave a weaker state than was asked for.

const (
	asAnn = " --auth digest:ann:secret"
	asBob = " --auth digest:bob:secret"
)

func TestCreateProtectsParents(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /own/b/c --acl auth::cdrwa" + asAnn)
	s.expect(cliutil.ExitNoAuth, "delete /own/b/c")
	// These ACLs do not let the caller create children.
	s.do("create -p /fixed/b/c --acl world:anyone:r", "create -p /mine/b/c --acl auth::ra"+asAnn,
		"create -p /given/b/c --acl world:anyone:r"+asAnn)
	for top, want := range map[string]string{
		"/own": `digest:ann:\S+:cdrwa`, "/fixed": "world:anyone:r", "/mine": `digest:ann:\S+:ra`, "/given": "world:anyone:r",
	} {
		for _, path := range []string{top, top + "/b", top + "/b/c"} {
			s.expect(0, "acl get "+path+asAnn, `\A`+want+`\n\z`)
		}
	}
	s.expect(0, "history -R /fixed --json", `"create"`, "!cdrwa", `!"ip"`)

	s.do("create /full", "quota set /full -N 2")
	s.expect(cliutil.ExitOther, "create -p /full/b/c", "quota")
	s.expect(cliutil.ExitNoNode, "stat /full/b")
}

func TestCreateComparesTheACLOfAnExistingZnode(t *testing.T) {
	s := newHistoryServer(t)
	const shared = "create -p /shared --acl auth::cdrwa,world:anyone:r"
	s.do("create /open", shared+asAnn, shared+asAnn, "create -p /shared --acl world:anyone:r,auth::cdrwa"+asAnn, "create -p /shared")
	s.expect(cliutil.ExitExists, "create -p /open --acl auth::cdrwa"+asAnn, "exists with the ACL world:anyone:cdrwa")
	s.expect(cliutil.ExitExists, shared+asBob, "differs from --acl")
	s.expect(cliutil.ExitExists, shared+" --auth digest:ann:other", "differs from --acl")
	s.do("create /private --acl auth::cdrwa" + asAnn)
	s.expect(cliutil.ExitNoAuth, "create -p /private --acl auth::cdrwa"+asBob, "cannot be compared")
}

// TestListFlagsAreNotReplaced finds the list flags by the examples in their help.
func TestListFlagsAreNotReplaced(t *testing.T) {
	list := regexp.MustCompile(`comma-separated|\S,\S|control list`)
	eachFlag(func(command string, _ *pflag.FlagSet, f *pflag.Flag) {
		if f.Value.Type() != "string" || !list.MatchString(f.Usage) || f.Name == "tls-super-user" { // a DN has commas
			return
		}
		if first, second := f.Value.Set("a"), f.Value.Set("b"); first != nil || second == nil {
			t.Errorf("%s --%s: %v, then %v", command, f.Name, first, second)
		}
	})
	for _, line := range []string{
		"ls --server a:1 --servers b:1", "cluster members --admin a:1 --admin b:1", "serve --names /a --names /b",
	} {
		if _, err := dryRun(strings.Fields(line)...); cliutil.ExitCode(err) != cliutil.ExitUsage {
			t.Errorf("%s: %v", line, err)
		}
	}
}

func TestQuotasAreAsProtectedAsTheirRoot(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create /app", "create /other", "quota set /app -N 5")
	const limits = "/zookeeper/quota/app/zookeeper_limits"
	before := s.zxid(limits)
	s.do("quota set /app -N 1", "acl set /zookeeper/quota auth::cdrwa,world:anyone:r"+asAnn)
	for _, line := range []string{
		"quota set /app -N 9", "quota set /other -N 9", "quota delete /app", "quota delete /app -N", "quota delete /app --dry-run",
		"acl set " + limits + " world:anyone:r", "create /zookeeper/quota/app/x", "multi 'set /app x' 'delete " + limits + "'",
		"undo /zookeeper/quota/app --overwrite --apply --to " + before,
	} {
		s.expect(cliutil.ExitNoAuth, line+asBob)
	}
	s.expect(cliutil.ExitOther, "create /app/a", "quota")
	s.do("quota delete /app"+asAnn, "create /app/a")
}

func TestRefusedQuotaCommandsChangeNothing(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /app/a", "create /app/b", "quota set /app/a -N 1", "acl set /zookeeper/quota/app world:anyone:r")
	s.expect(cliutil.ExitNoAuth, "quota delete /app/a")
	s.expect(0, "quota list /app/a", "/app/a")
}

func TestHardQuotaEnforcement(t *testing.T) {
	for setting, want := range map[string]struct{ ours, theirs bool }{
		"": {true, false}, "enforceQuota=true": {true, true}, "enforceQuota=false": {false, false},
	} {
		t.Run(setting, func(t *testing.T) {
			config := filepath.Join(t.TempDir(), "zoo.cfg")
			if err := os.WriteFile(config, []byte("dataDir="+t.TempDir()+"\n"+setting), 0o600); err != nil {
				t.Fatal(err)
			}
			s := newHistoryServer(t, "--config", config)
			check := func(path string, enforced bool) {
				t.Helper()
				code, warning := 0, path+" are not enforced"
				if enforced {
					code, warning = cliutil.ExitOther, "!"+warning
				}
				s.expect(0, "quota list", warning)
				s.expect(code, "create -s "+path+"/")
			}
			s.do("create /ours", "create /theirs", "quota set /ours -N 1",
				"create -p /zookeeper/quota/theirs/zookeeper_limits 'count=-1,bytes=-1=;countHardLimit=1'",
				"create /zookeeper/quota/theirs/zookeeper_stats", "quota set /theirs -n 9")
			check("/ours", want.ours)
			check("/theirs", want.theirs)
			if setting != "" {
				return
			}
			s.expect(0, "quota set /ours -N 2", "!enforced")
			s.do("multi 'create /theirs/a' 'create /ours/a'")
			s.expect(cliutil.ExitOther, "multi 'create /ours/b' 'create /theirs/b'", "/ours/b")
			s.do("quota set /theirs -N 1")
			check("/theirs", true)
		})
	}
}

func TestUndoAsksBeforeItWidensAccess(t *testing.T) {
	s := newHistoryServer(t)
	const both = asAnn + asBob
	s.do("create /app", "create /app/key v1 --acl auth::cdrwa"+asAnn)
	before := s.zxid("/app/key" + asAnn)
	s.do("acl set /app/key "+digestOf(t, "bob")+asAnn, "delete /app/key")
	undo := "undo /app --to " + before
	s.expect(cliutil.ExitNoAuth, undo+" --auth digest:eve:secret", "nothing can be restored", "!nothing to do")
	s.expect(0, undo+both, `/app/key was deleted with the ACL digest:bob:\S+, and gets digest:ann:`, "--widen-access --apply")
	s.expect(0, undo+both+" --json", `"access":\[{"action":"create","path":"/app/key",.*"widens":true`)
	s.expect(cliutil.ExitRefused, undo+both+" --apply", "nothing was changed.*--widen-access")
	s.expect(cliutil.ExitNoNode, "stat /app/key")
	s.expect(0, undo+both+" --apply --widen-access", "Applied 1 step")
}

// digestOf is an ACL for a user whose password is "secret".
func digestOf(t *testing.T, user string) string {
	return "digest:" + strings.TrimSpace(run(t.Context(), "secret", "acl-digest", user).out) + ":cdrwa"
}

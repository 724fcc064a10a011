package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// sessionAt opens a session that ends with the test.
func sessionAt(t *testing.T, servers string, o client.Options) *client.Client {
	t.Helper()
	c, err := client.Connect(t.Context(), servers, o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	return c
}

func digestLogin(login string) client.Options {
	return client.Options{Auth: []client.Auth{{Scheme: "digest", Auth: []byte(login)}}}
}

// newTeamServer starts a server whose /team has one znode of each kind.
func newTeamServer(t *testing.T, flags ...string) *historyServer {
	s := newHistoryServer(t, append(flags, "--config", clitest.ZooCfg(t, "extendedTypesEnabled=true", ""))...)
	s.do("create -p /team/config v1", "set /team/config v2", "create /team/queue", "create -s /team/queue/n-",
		"create -s /team/queue/n-", "delete /team/queue/n-0000000001", "create /team/key k --acl auth::cdrwa"+asBob,
		"create /other untouched")
	c := sessionAt(t, s.client, client.Options{})
	for path, o := range map[string]client.CreateOptions{
		"/team/box": {Mode: zk.ModeContainer}, "/team/ttl": {Mode: zk.ModeTTL, TTL: time.Hour},
		"/team/lock": {Mode: zk.ModeEphemeral},
	} {
		if _, err := c.Create(t.Context(), path, []byte("\x00\xff\r\n"), o); err != nil {
			t.Fatal(err)
		}
	}
	return s
}

// describeSubtree lists what a copy must preserve, with paths from the subtree's top.
func describeSubtree(t *testing.T, server, top string) string {
	t.Helper()
	s, err := history.ReadSubtree(t.Context(), sessionAt(t, server, digestLogin("bob:secret")), top)
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	for _, path := range s.Paths() {
		n := s.Nodes[path]
		fmt.Fprintf(&text, "%q %q %v kind=%d ttl=%d version=%d",
			path[len(top):], n.Data, n.ACL, n.Kind, n.TTLMs, n.Stat.Version)
		if strings.HasSuffix(path, "/queue") {
			fmt.Fprint(&text, " sequence=", n.Sequence)
		}
		text.WriteByte('\n')
	}
	return text.String()
}

func TestSubtreeIsCopiedFromEachSource(t *testing.T) {
	dir, data := t.TempDir(), t.TempDir()
	source := newTeamServer(t, "--data-dir", data)
	file, backup := filepath.Join(dir, "export"), filepath.Join(dir, "backup")
	want := describeSubtree(t, source.client, "/team")
	for _, part := range []string{
		fmt.Sprintf("kind=%d ttl=0", change.Container), fmt.Sprintf("kind=%d ttl=3600000", change.TTL),
		"sequence=2", "bob:",
	} {
		if !strings.Contains(want, part) || strings.Contains(want, "/lock") {
			t.Fatalf("%s is missing, or the ephemeral znode is there:\n%s", part, want)
		}
	}
	source.expect(cliutil.ExitNoAuth, "subtree export /team "+file, "/team/key")
	source.expect(cliutil.ExitNoNode, "subtree export /typo "+file)
	source.expect(0, "subtree export /team "+file+asBob, "exported 7 znodes")
	source.expect(cliutil.ExitExists, "subtree export /other "+file, "exists")
	source.do("cluster backup " + backup + " --admin " + source.admin)
	snapshots, _ := filepath.Glob(filepath.Join(data, "log", "*.snap")) // the backup has left one

	target := newHistoryServer(t, "--config", clitest.ZooCfg(t, "extendedTypesEnabled=true", ""))
	target.do("create /jail")
	for top, args := range map[string]string{
		"/team":        "/team --from " + backup,
		"/file":        "/file --from " + file,
		"/backup":      "/backup --source-path /team --from " + backup,
		"/snapshot":    "/snapshot --source-path /team --from " + snapshots[len(snapshots)-1],
		"/live":        "/live --source-path /team --from-auth digest:bob:secret --from " + source.client,
		"/live-chroot": "/live-chroot --source-path / --from-auth digest:bob:secret --from " + source.client + "/team",
		"/jail/team":   "/team --from " + file + " --server " + target.client + "/jail",
	} {
		line := "subtree import " + args + asBob
		target.expect(0, line, "Plan to import", "7 znodes")
		target.expect(0, line+" --apply --dry-run")
		target.expect(cliutil.ExitNoNode, "get "+top)
		target.expect(0, line+" --apply", "Applied 7 steps")
		if got := describeSubtree(t, target.client, top); got != want {
			t.Errorf("%s:\n%swant\n%s", args, got, want)
		}
		target.expect(0, line+" --apply", "nothing to do")
		target.expect(0, "create -s "+top+"/queue/n-", "n-0000000002$")
	}
	target.expect(cliutil.ExitNoNode, "get /other")

	// The target's credentials are not sent to the source.
	t.Setenv(cliutil.AuthVariable, "digest:bob:secret")
	target.expect(cliutil.ExitNoAuth, "subtree import /again --source-path /team --from "+source.client)
	target.expect(cliutil.ExitNoNode, "subtree import /no/parent --from "+file, "create it first")
	target.expect(cliutil.ExitNoNode, "subtree import /typo --from "+backup, "--source-path")
	if o := run(t.Context(), "", "subtree", "import", "/zookeeper/x", "--from", file, "--apply"); o.code == 0 {
		t.Errorf("an import into /zookeeper: %+v", o)
	}
}

func TestSubtreeIsRestoredInPlace(t *testing.T) {
	s, dir := newTeamServer(t), t.TempDir()
	file, backup := filepath.Join(dir, "export"), filepath.Join(dir, "backup")
	chroot := " --server " + s.client + "/team"
	s.do("subtree export / "+file+chroot+asBob, "cluster backup "+backup+" --admin "+s.admin)
	for i, source := range []string{"/team --from " + backup, "/ --from " + backup + chroot, "/team --from " + file} {
		s.do("set /team/config bad", "create /team/new", "create -s /team/queue/n-", "deleteall /team/queue",
			"set /other later")
		line := "subtree import " + source + asBob
		s.expect(0, line+" --apply", "Applied 2 steps")
		s.expect(0, "get /team/config", "^bad$")
		s.do("get /team/new")
		s.expect(0, "create -s /team/queue/n-", fmt.Sprintf("n-%010d$", 3+2*i)) // no number is given out twice

		// The plan's command leaves alone what has changed since.
		plan := s.expect(0, line+" --overwrite")
		apply := regexp.MustCompile(`(?m)^  gopherwood (subtree import .*)$`).FindStringSubmatch(plan)
		if apply == nil {
			t.Fatalf("no command in\n%s", plan)
		}
		s.do("set /team/new fixed")
		s.expect(cliutil.ExitOther, apply[1]+asBob, "changed after the plan")
		s.expect(0, "get /team/config", "^v2$")
		s.expect(0, "get /team/new", "^fixed$")

		s.do(line+" --overwrite --apply", "get /team/lock")
		s.expect(cliutil.ExitNoNode, "get /team/new")
		s.expect(0, "get /other", "^later$")
	}
}

func TestImportAsksBeforeItWidensAccess(t *testing.T) {
	s, file := newHistoryServer(t), filepath.Join(t.TempDir(), "export")
	s.do("create -p /team/kept", "create /team/deleted", "subtree export /team "+file)
	for _, path := range []string{"/team/kept", "/team/deleted"} {
		s.do("acl set " + path + " " + digestOf(t, "bob"))
	}
	s.do("delete /team/deleted")
	line := "subtree import /team --apply --from " + file + asBob
	for flags, path := range map[string]string{"": "/team/deleted", " --overwrite": "/team/kept"} {
		s.expect(cliutil.ExitRefused, line+flags, path, "nothing was changed.*--widen-access")
	}
	s.expect(cliutil.ExitNoNode, "get /team/deleted")

	// Consent gives no rights.
	run(t.Context(), "", "subtree", "import", "/team/kept", "--from", file, "--source-path", "/team/kept",
		"--overwrite", "--widen-access", "--apply")
	s.expect(cliutil.ExitNoAuth, "get /team/kept")
	s.do(line+" --overwrite --widen-access", "get /team/kept", "get /team/deleted")
}

// Each transaction of the writer gives all znodes the same value, and replaces one child.
func TestExportIsOfOneMoment(t *testing.T) {
	const znodes = 30
	s := newHistoryServer(t)
	c := sessionAt(t, s.client, client.Options{})
	s.do("create -p /jail/team/step-0 0")
	for i := range znodes {
		s.do(fmt.Sprintf("create /jail/team/%d 0", i))
	}
	ctx, stop := context.WithCancel(t.Context())
	var writer sync.WaitGroup
	defer writer.Wait()
	defer stop()
	writer.Go(func() {
		for step := 1; ctx.Err() == nil; step++ {
			value, txn := fmt.Append(nil, step), new(client.Txn)
			txn.Delete(fmt.Sprint("/jail/team/step-", step-1), client.AnyVersion)
			txn.Create(fmt.Sprint("/jail/team/step-", step), value, client.CreateOptions{})
			for i := range znodes {
				txn.Set(fmt.Sprint("/jail/team/", i), value, client.AnyVersion)
			}
			if _, err := c.Multi(ctx, txn); err != nil && ctx.Err() == nil {
				t.Error(err)
				return
			}
		}
	})
	for range 10 {
		for _, args := range []string{"/jail/team -", "/team - --server " + s.client + "/jail"} {
			text := s.expect(0, "subtree export "+args)
			copied, err := historyview.LoadSubtree(strings.NewReader(text), "", "")
			if err != nil || len(copied.Nodes) != znodes+2 {
				t.Fatalf("%v in\n%s", err, text)
			}
			step := string(copied.Nodes[copied.Path+"/0"].Data)
			for path, n := range copied.Nodes {
				if path != copied.Path && string(n.Data) != step || copied.Nodes[copied.Path+"/step-"+step] == nil {
					t.Fatalf("%s has %s, and another znode %s", path, n.Data, step)
				}
			}
		}
	}
}

func TestImportOfEditedFiles(t *testing.T) {
	s := newHistoryServer(t)
	s.do("create -p /team/a/b value")
	whole := s.expect(0, "subtree export /team -")
	lines := strings.SplitAfter(whole, "\n")
	header, top, a, b := lines[0], lines[1], lines[2], lines[3]
	utf16 := "\xff\xfe" + strings.Join(strings.Split(whole, ""), "\x00") + "\x00"
	backup := run(t.Context(), "", "cluster", "backup", "-", "--admin", s.admin).out
	for name, c := range map[string]struct{ text, problem string }{
		"bom":           {"\xef\xbb\xbf" + whole, ""},
		"crlf":          {strings.ReplaceAll(whole, "\n", "\r\n"), ""},
		"utf16":         {utf16, ""},
		"no-line-end":   {strings.TrimSpace(whole), ""},
		"empty":         {"", "neither an exported subtree nor a readable backup"},
		"no-header":     {top + a + b, "neither an exported subtree nor a readable backup"},
		"half-a-backup": {backup[:len(backup)/2], "neither an exported subtree nor a readable backup"},
		"line-missing":  {header + top + a, "cut off after 2"},
		"cut":           {whole[:len(whole)-10], "cut off after 2"},
		"appended":      {whole + whole, "more follow"},
		"twice":         {header + top + a + a, "listed twice"},
		"orphan":        {header + top + b + a, "without its parent"},
		"bad-path":      {header + top + a + strings.Replace(b, "/team/a/b", "/team/a/..", 1), "malformed"},
		"stray-path":    {header + top + a + strings.Replace(b, "/team/a/b", "/taem/a/b", 1), "malformed"},
		"stray-key":     {header + top + a + strings.Replace(b, `"data"`, `"dtaa"`, 1), "malformed"},
		"no-node":       {header + top + a + `{"path":"/team/a/b"}`, "malformed"},
		"newer":         {strings.Replace(whole, `"version":1`, `"version":2`, 1), "newer Gopherwood"},
	} {
		file := filepath.Join(t.TempDir(), name)
		if err := os.WriteFile(file, []byte(c.text), 0o600); err != nil {
			t.Fatal(err)
		}
		o := run(t.Context(), "", "subtree", "import", "/"+name, "--from", file, "--apply")
		if (o.code == 0) != (c.problem == "") || !strings.Contains(o.err, c.problem) {
			t.Errorf("%s: %+v", name, o)
		} else if c.problem == "" {
			s.expect(0, "get /"+name+"/a/b", "^value$")
		} else {
			s.expect(cliutil.ExitNoNode, "get /"+name)
		}
	}
}

func TestACLReplace(t *testing.T) {
	s := newHistoryServer(t)
	identity := func(user, password string) string {
		return "digest:" + strings.TrimSpace(run(t.Context(), password, "acl-digest", user).out)
	}
	old, next, ann := identity("bob", "secret"), identity("bob", "next"), identity("ann", "secret")
	const asNext = " --auth digest:bob:next"
	s.do("create /team --acl "+old+":cdrwa", "create /team/open"+asBob, "create /other --acl "+old+":cdrwa",
		"create /team/shared --acl "+old+":ra,"+ann+":r"+asBob)
	line := "acl replace /team " + old + " " + next
	s.expect(cliutil.ExitNoAuth, line, "nothing was changed")
	s.expect(cliutil.ExitUsage, "acl replace /team "+old+" digest:bob:next"+asBob)
	s.expect(cliutil.ExitUsage, "acl replace /team "+old+" "+old+asBob)
	s.expect(0, line+" --dry-run"+asBob, "would change the ACLs of 2 of 3")
	s.expect(cliutil.ExitNoAuth, "get /team"+asNext)

	// Without ADMIN the hashes are masked, which must not pass for nothing to do.
	s.expect(cliutil.ExitNoAuth, "acl replace /team/shared "+old+" "+next+asAnn)

	s.expect(0, line+" --keep"+asBob, "changed the ACLs of 2 of 3")
	s.expect(0, line+" --keep"+asBob, "changed the ACLs of 0 of 3")
	s.do("get /team/shared"+asBob, "get /team/shared"+asNext)
	s.expect(0, line+asBob, "changed the ACLs of 2 of 3") // the caller loses its own access
	s.expect(cliutil.ExitNoAuth, "get /team"+asBob)
	s.expect(cliutil.ExitNoAuth, "get /team/shared"+asBob)
	s.expect(cliutil.ExitNoAuth, "set /team/shared x"+asNext)
	s.do("set /team x"+asNext, "get /team/shared"+asNext, "get /team/shared"+asAnn,
		"get /team/open", "get /other"+asBob)
	if acl := s.expect(0, "acl get /team/shared"+asNext); strings.Count(acl, "digest") != 2 {
		t.Errorf("the ACL is %s", acl)
	}
}

package main

import (
	"strings"
	"testing"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// Each dry run fails as its command would, and otherwise leaves everything in place.
func TestDryRuns(t *testing.T) {
	s := newHistoryServer(t)
	t.Setenv(cliutil.AdminVariable, s.admin)
	s.do("create -p /app/a/x 1", "create /locked --acl world:anyone:cr", "create /locked/x", "quota set /app -B 5MiB -n 9",
		"create /gone", "create /deletable --acl world:anyone:crd", "create -p /deletable/a/b")
	before := s.zxid("/gone")
	s.do("delete /gone")
	tree := s.expect(0, "ls -R /")
	for _, c := range []struct {
		code       int
		line, want string
	}{
		{0, "delete /app/a/x", "^would delete /app/a/x\n" + cliutil.DryRunNote},
		{cliutil.ExitNotEmpty, "delete /app", "delete /app: "},
		{cliutil.ExitBadVersion, "delete /app/a/x --version 3", "delete /app/a/x: "},
		{cliutil.ExitNoAuth, "delete /locked/x", "delete /locked/x: "},
		{0, "delete /x --servers " + s.client + ",/app/a", "would delete /x"},
		{0, "deleteall /app", "would delete /app and 2 znodes below it"},
		{0, "deleteall /app --json", `"deleted":3,"dryRun":true`},
		{cliutil.ExitNoNode, "deleteall /none", "/none"},
		{cliutil.ExitNoAuth, "deleteall /locked", "/locked/x"},
		{cliutil.ExitNoAuth, "deleteall /locked/x", "/locked/x"},
		{0, "deleteall /deletable", "and 2 znodes"},
		{0, "acl set /app world:anyone:r", "which is:\nworld:anyone:"},
		{cliutil.ExitBadVersion, "acl set /app world:anyone:r --version 3", "/app"},
		{cliutil.ExitNoAuth, "acl set /locked world:anyone:r", "/locked"},
		{cliutil.ExitUsage, "history purge --before 2999-01-01", "in the future"},
		{cliutil.ExitUsage, "undo /gone --session= --to " + before, "it is empty"},
		{0, "cluster snapshot --json", `,"dry_run":true}$`},
		{cliutil.ExitUsage, "delete /x --server 'a:1 b:2'", "with commas"},
		{cliutil.ExitUsage, "delete /x --server tcp://a:1", "not a URL"},
		{cliutil.ExitUsage, "cluster snapshot --admin 'a:1;b:2'", "with commas"},
		{cliutil.ExitUsage, "cluster snapshot --admin tcp://a:1", "not host:port"},
		{0, "multi 'delete /app/a/x' 'delete /app/a' 'create /new'", "would succeed"},
		{cliutil.ExitNotEmpty, "multi 'create /new' 'delete /app/a'", "/app/a"},
		{0, "quota delete /app", "--nodes 9 --hard-bytes 5242880$"},
		{0, "quota delete /app -n", ": --nodes 9$"},
		{0, "history purge --before now", "Would purge all history on 1 of 1 server"},
		{0, "undo /gone --apply --to " + before, "/gone"},
		{0, "cluster snapshot --purge", "would have a snapshot at \\d+, and nothing older\n" + cliutil.DryRunNote},
		{cliutil.ExitRefused, "cluster remove 1", "at least one voter"},
		{cliutil.ExitUsage, "cluster remove 2", "not a member"},
	} {
		s.expect(c.code, c.line+" --dry-run", c.want)
	}
	if after := s.expect(0, "ls -R /"); after != tree {
		t.Errorf("the tree was\n%s\nand is\n%s", tree, after)
	}
	s.expect(0, "stat /app --json", `"aversion":0`)
	s.expect(0, "quota list", " 9 .* 5242880 ")
	s.expect(0, "history /gone", "was deleted")
	s.expect(0, "cluster log dump --from 1", "/app/a/x")
}

func TestArkDryRuns(t *testing.T) {
	startArk(t)
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"put - /dir/sub/file", 0, ""},
		{"put - /dir/other", 0, ""},
		{"config --trash 7d", 0, "trash        168h\n"},
		{"quota /dir --bytes 2Gi", 0, "2.0 GiB"},
		{"rm /dir --dry-run", cliutil.ExitNotEmpty, "not empty"},
		{"rm /none --dry-run", cliutil.ExitNoNode, "/none"},
		{"rm -r /dir --dry-run", 0, "would remove /dir: 4 files and directories, 16 B\n" + cliutil.DryRunNote},
		{"rm /dir/sub/file /dir/sub --dry-run", 0, "would remove /dir/sub: 1 file or directory,"},
		{"rm -r /dir /dir/sub --dry-run", cliutil.ExitNoNode, "/dir/sub"},
		{"rm -r /dir", 0, ""},
		{"trash empty / --removal=", cliutil.ExitUsage, "it is empty"},
		{"config --trash off --dry-run", 0, "would delete 4 files and directories from the trash"},
		{"config --trash 1d --dry-run", 0, "roles        off\n" + cliutil.DryRunNote},
		{"ls --servers a;b", cliutil.ExitUsage, "with commas"},
		{"trash empty / --dry-run --since 1d", 0, "would delete 4 files and directories\n" + cliutil.DryRunNote},
		{"trash empty /dir/sub --dry-run", 0, "would delete 4 files and directories, at most"},
		{"trash restore /dir", 0, ""},
		{"cat /dir/sub/file", 0, "contents"},
		{"evict 77 --dry-run", cliutil.ExitNoNode, "there is no client"},
		{"promote --apply --dry-run", 0, cliutil.DryRunNote},
		{"fsck --delete-orphans --dry-run", 0, "0 files have problems"},
		{"fsck --delete-orphans --dry-run --json", 0, `"dry_run":true}`},
	} {
		poll.NoError(t, c.line, func() error {
			got := run(t.Context(), "contents", strings.Fields("ark "+c.line)...)
			ok := got.code == c.code && strings.Contains(got.out+got.err, c.want)
			return poll.Expect(ok, "%+v, want %d and %q", got, c.code, c.want)
		})
	}
}

package main

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"gopherwood/ark"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

// arkStep is a command, its exit code, and a regular expression for its output and its errors.
type arkStep struct {
	line string
	code int
	want string
}

// check runs the command with "contents" as its input. Two single quotes stand for an empty argument.
func (s arkStep) check(t *testing.T) error {
	args := strings.Fields("ark " + s.line)
	for i := range args {
		args[i] = strings.Trim(args[i], "'")
	}
	got := run(t.Context(), "contents", args...)
	ok := got.code == s.code && regexp.MustCompile(s.want).MatchString(got.out+got.err)
	return poll.Expect(ok, "%s: %+v, want %d and %q", s.line, got, s.code, s.want)
}

// runArkSteps runs each command once.
func runArkSteps(t *testing.T, steps []arkStep) {
	t.Helper()
	for _, s := range steps {
		if err := s.check(t); err != nil {
			t.Error(err)
		}
	}
}

func awaitArkStep(t *testing.T, s arkStep) {
	t.Helper()
	poll.NoError(t, s.line, func() error { return s.check(t) })
}

func TestArkSnapshotAndCacheUsageErrors(t *testing.T) {
	t.Setenv(cliutil.ArkVariable, "127.0.0.1:"+clitest.UnusedPort(t))
	for line, want := range map[string]string{
		"snapshot create /d":         "2 arg",
		"snapshot create '' /s":      "a path is empty",
		"snapshot clone /s ''":       "a path is empty",
		"snapshot diff /s":           "2 arg",
		"snapshot delete":            "1 arg",
		"snapshot delete ''":         "a path is empty",
		"snapshot list /s":           "/s",
		"snapshot craete /d /s":      "craete",
		"cache --bytes 1GiB":         "1 arg",
		"cache --off":                "1 arg",
		"cache '' --bytes 1GiB":      "a path is empty",
		"cache /a /b":                "1 arg",
		"cache /c --force":           "give --bytes or --max-age",
		"cache /c --off --bytes 1Gi": "or else --off",
		"cache /c --bytes -1GiB":     "--bytes",
		"cache /c --bytes none":      "--bytes",
		"cache /c --bytes 0":         "--bytes",
		"cache /c --max-age 0":       "out of range",
		"cache /c --max-age 10ms":    "out of range",
		"cache /c --max-age 5":       "not a duration",
	} {
		runArkSteps(t, []arkStep{{line, cliutil.ExitUsage, want}})
	}
}

func TestArkSnapshot(t *testing.T) {
	startArk(t)
	awaitArkStep(t, arkStep{"put - /d/sub/file", 0, ""})
	runArkSteps(t, []arkStep{
		{"snapshot list --json", 0, `^\[\]\n$`},
		{"mkdir /v", 0, ""},
		{"snapshot create /d /v/1", 0, `^TIME +SIZE +FILES +SOURCE +SNAPSHOT\n[-\d]+ [:\d]+ +8 B +2 +/d +/v/1\n$`},
		{"status", 0, "snapshots and clones share 8 B"},
		{"status --json", 0, `"shared_bytes":8\b`},
		{"snapshot diff /v/1 /d", 0, "^$"},
		{"put - /d/sub/file", 0, ""},
		{"put - /d/new/file", 0, ""},
		{"snapshot create /d /v/2 --json", 0, `^{"path":"/v/2","source":"/d","time":"[^"]+","bytes":16,"files":4}\n$`},
		{"snapshot list", 0, `\n.* /v/1\n.* /v/2\n$`},
		{"snapshot diff /v/1 /v/2", 0, "^added +new/\nadded +new/file\nmodified +sub/file\n$"},
		{"snapshot diff /v/2 /v/1 --json", 0, `^{"path":"new","change":"removed","is_dir":true}\n({.*}\n){2}$`},
		{"snapshot diff /v/1 /none", cliutil.ExitNoNode, "/none"},
		{"snapshot create /none /v/3", cliutil.ExitNoNode, "/none"},
		{"snapshot create /d /none/3", cliutil.ExitNoNode, "into /none:"},
		{"snapshot create /d /v/1", cliutil.ExitExists, "/v/1"},
		{"snapshot create /d/sub/file /v/3", cliutil.ExitOther, "not a directory"},
		{"put - /v/1/sub/file", cliutil.ExitOther, "snapshot"},
		{"rm -r /v/1", cliutil.ExitOther, "snapshot"},
		{"rm -r /v", cliutil.ExitOther, "snapshot"},
		{"cp /v/1/sub/file /copy", 0, ""},
		{"chmod 600 /copy", 0, ""},
		{"snapshot clone /d /clone", cliutil.ExitOther, "snapshot"},
		{"snapshot clone /v/1 /d", cliutil.ExitExists, "/d"},
		{"snapshot clone /v/1 /clone", 0, "^$"},
		{"snapshot delete /clone", cliutil.ExitOther, "snapshot"},
		{"snapshot delete --dry-run /clone", cliutil.ExitOther, "snapshot"},
		{"snapshot delete --dry-run v/1/", 0, "/v/1\n"},
		{"rm -r --dry-run /v", cliutil.ExitOther, "read-only"},
		{"snapshot delete /v/1/", 0, "^$"},
		{"snapshot delete /v/1", cliutil.ExitNoNode, "/v/1"},
		{"cat /clone/sub/file", 0, "^contents$"},
		{"rm -r /clone", 0, ""},
		{"fsck", 0, "0 files have problems"},
	})
}

func TestArkSnapshotNamesWriters(t *testing.T) {
	if testing.Short() {
		t.Skip("the command waits five seconds")
	}
	startArk(t)
	awaitArkStep(t, arkStep{"put - /d/file", 0, ""})
	c, err := ark.Dial(t.Context(), ark.Config{Servers: []string{os.Getenv(cliutil.ArkVariable)}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if _, err := c.Edit(t.Context(), "/d/file"); err != nil {
		t.Fatal(err)
	}
	runArkSteps(t, []arkStep{
		{"snapshot create /d /s", cliutil.ExitRefused, `being written: "/d/file"`},
		{"stat /s", cliutil.ExitNoNode, ""},
	})
}

func TestArkCache(t *testing.T) {
	startArk(t)
	awaitArkStep(t, arkStep{"put - /c/sub/old", 0, ""})
	runArkSteps(t, []arkStep{
		{"cache --json", 0, `^\[\]\n$`},
		{"cache /none --max-age 1h", cliutil.ExitNoNode, "/none"},
		{"cache /c/sub/old --max-age 1h", cliutil.ExitOther, "not a directory"},
		{"cache /c --bytes 1GiB", cliutil.ExitRefused, "--force"},
		{"cache /c --bytes 1GiB --max-age 1d --force", 0, `DIRECTORY\n8 B +1.0 GiB +2 +24h\S* +/c\n$`},
		{"cache /c/sub", 0, " /c\n$"},
		{"quota --json", 0, `^\[\]\n$`},
		{"cache /c --max-age 1h --json", 0,
			`{"path":"/c","max_bytes":0,"max_age_ns":3600000000000,"bytes":8,"files":2}`},
		{"cache /c --max-age 1s", 0, ""},
	})
	awaitArkStep(t, arkStep{"stat /c/sub/old", cliutil.ExitNoNode, ""})
	runArkSteps(t, []arkStep{
		{"trash restore /c/sub/old", cliutil.ExitNoNode, ""},
		{"cache /c --off --json", 0, `^\[\]\n$`},
		{"cache /c --off", 0, ""},
	})
}

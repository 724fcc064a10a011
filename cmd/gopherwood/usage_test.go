package main

import (
	"io"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/platform/cliutil"
)

// dryRun parses and validates a command line, and returns the path of the command that would run.
func dryRun(args ...string) (path string, err error) {
	root := newRootCmd()
	walk(root, func(cmd *cobra.Command) {
		cmd.RunE = func(*cobra.Command, []string) error { path = cmd.CommandPath(); return nil }
	})
	root.SetOut(io.Discard)
	root.SetArgs(args)
	err = root.Execute()
	return path, err
}

func TestUnknownSubcommands(t *testing.T) {
	walk(newRootCmd(), func(cmd *cobra.Command) {
		if !cmd.HasSubCommands() || cmd.Name() == "bench" || cmd.Name() == "history" { // they take a workload, and a path
			return
		}
		for _, tail := range []string{"nosuch", "nosuch --help", "nosuch --flag 1"} {
			args := strings.Fields(cmd.CommandPath() + " " + tail)[1:]
			want := `unknown command "nosuch"; "` + cmd.CommandPath() + ` --help" lists the commands`
			if _, err := dryRun(args...); cliutil.ExitCode(err) != cliutil.ExitUsage || err.Error() != want {
				t.Errorf("%v: %v", args, err)
			}
		}
	})
	if _, err := dryRun("cluster", "memebrs"); err == nil || !strings.Contains(err.Error(), "did you mean members?") {
		t.Errorf("no suggestion: %v", err)
	}
}

// TestNumericFlagsAreChecked: a numeric flag has a declared range, or its command is known to validate it.
func TestNumericFlagsAreChecked(t *testing.T) {
	checkedByCommand := map[string]string{
		"ark mount": "file-system", "ark config": "trash",
		"serve": "id client-port secure-client-port admin-port dns-port dns-ttl names-max-stale tick-ms max-client-cnxns slow-request " +
			"election-timeout leader-priority min-session-timeout-ms max-session-timeout-ms",
		"dev": "servers", "ark dev": "servers", "ark serve": "id min-copies scrub-rate quarantine",
		"create": "ttl", "cluster log dump": "count from",
		"quota set": "nodes bytes hard-nodes hard-bytes request-rate watches ephemerals",
	}
	numeric := regexp.MustCompile(`^(u?int|float|duration)`)
	walk(newRootCmd(), func(cmd *cobra.Command) {
		known := strings.Fields("timeout " + checkedByCommand[strings.TrimPrefix(cmd.CommandPath(), "gopherwood ")])
		cmd.Flags().VisitAll(func(f *pflag.Flag) {
			if numeric.MatchString(f.Value.Type()) && !cliutil.HasRange(f) && !slices.Contains(known, f.Name) {
				t.Errorf("%s --%s has no range; declare one with cliutil.Range", cmd.CommandPath(), f.Name)
			}
		})
	})
}

func TestRanges(t *testing.T) {
	for line, want := range map[string]string{
		"cluster restore file --id 65534":       "",
		"cluster restore file --id 65535":       "--id 65535 is out of range; use 0 to 65534",
		"cluster recover dir --id 65535":        "--id 65535 is out of range; use 0 to 65534",
		"migrate import dir --id 65535":         "--id 65535 is out of range; use 0 to 65534",
		"cluster check-restart --keep 0,65535":  "--keep 65535 is out of range; use 0 to 65534",
		"cluster add 4 --wait 0":                "",
		"cluster add 4 --wait -1s":              "--wait -1s is out of range; use 0s or more",
		"ark serve --admin-port 65536":          "--admin-port 65536 is out of range; use 0 to 65535",
		"dev --client-port -1":                  "--client-port -1 is out of range; use 0 to 65535",
		"bench get --connections 0":             "--connections 0 is out of range; use 1 or more",
		"bench mixed --read-ratio NaN":          "--read-ratio NaN is out of range; use 0 to 1",
		"bench floor --duration 0":              "--duration 0s is out of range; use 1ms or more",
		"set /a b --version -1":                 "",
		"set /a b --version -2":                 "--version -2 is out of range; use -1 or more",
		"watch /a -n -1":                        "--count -1 is out of range; use 0 or more",
		"lock /a --within -1s -- true":          "--within -1s is out of range; use 0s or more",
		"lock /a --session 1000h -- true":       "--session 1000h0m0s is out of range; use 0s to 24h0m0s",
		"register web 127.0.0.1:80 --drain -1s": "--drain -1s is out of range; use 0s or more",
	} {
		code := cliutil.ExitUsage
		if strings.HasPrefix(line, "lock") || strings.HasPrefix(line, "register") {
			code = shell.ExitOwn
		}
		_, err := dryRun(strings.Fields(line)...)
		if want == "" && err != nil || want != "" && (cliutil.ExitCode(err) != code || err.Error() != want) {
			t.Errorf("%s: %v, want %q", line, err, want)
		}
	}
}

func TestArgumentsOutOfRange(t *testing.T) {
	unused := "127.0.0.1:" + clitest.UnusedPort(t)
	t.Setenv(cliutil.AdminVariable, unused)
	t.Setenv(cliutil.ServerVariable, unused)
	for line, want := range map[string]string{
		"cluster add 65535":                       "use 0 to 65534",
		"cluster promote 65535":                   "use 0 to 65534",
		"cluster remove 65535":                    "use 0 to 65534",
		"cluster transfer 65535":                  "use 0 to 65534",
		"cluster members --admin 127.0.0.1:65536": "is not host:port",
		"get /a --server 127.0.0.1:65536":         "65536",
		"create /a --ttl 400000h":                 "must be at most",
	} {
		if got := run(t.Context(), "", strings.Fields(line)...); got.code != cliutil.ExitUsage || !strings.Contains(got.err, want) {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

package main

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/ark/arktest"
	arkserver "gopherwood/internal/ark/server"
	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/test/poll"
)

func TestArkUsageErrors(t *testing.T) {
	t.Setenv(cliutil.ArkVariable, "127.0.0.1:"+clitest.UnusedPort(t))
	for line, want := range map[string]string{
		"drain":                      "requires at least 1 arg",
		"drain 4:x":                  `"4:x" is not a server or a disk`,
		"drain 4 --cancel --dry-run": "--cancel has no dry run",
		"remove /some/path":          "to remove files, use gopherwood ark rm",
		"remove -r /some/path":       "to remove files, use gopherwood ark rm",
		"rebalance --pause --resume": "either --pause or --resume",
		"maintenance yes":            `give "on", "off" or no argument`,
		"maintenance --for 1h":       `--for needs the argument "on"`,
		"maintenance off --for 1h":   `--for needs the argument "on"`,
		"maintenance on --for 0":     "--for 0s is out of range",
		"config --copies 0":          "--copies 0 is out of range; use 1 to 16",
		"config --heal-after 0":      "--heal-after 0s is out of range",
		"config --heal-after -1m":    "--heal-after -1m0s is out of range",
		"config --move-rate 0MiB":    "use 64KiB to 1TiB",
		"config --move-rate 100":     "use a number and a unit",
		"config --force":             "--force needs --copies",
		"serve --rack a\x1b":         `--rack "a\x1b" is invalid`,
	} {
		if got := run(t.Context(), "", strings.Fields("ark "+line)...); got.code != cliutil.ExitUsage || !strings.Contains(got.err, want) {
			t.Errorf("%s: %+v", line, got)
		}
	}
}

// startArk starts server 1, a metadata server, and server 2. The replication factor is 1.
func startArk(t *testing.T) {
	c := arktest.Start(t, arktest.Options{Servers: 2, Masters: 1, Config: func(cfg *arkserver.Config) {
		cfg.Copies, cfg.Rack, cfg.Env.ChainsPerDisk = 1, fmt.Sprint("r", cfg.ID), 2
	}})
	t.Setenv(cliutil.ArkVariable, c.Addrs()[0])
}

// Each line is a command on the same cluster: its exit code, and a part of its output. It is repeated until it has
// them, as the cluster may still be bootstrapping, or have missed a heartbeat.
func TestArkScaling(t *testing.T) {
	startArk(t)
	for _, c := range []struct {
		line string
		code int
		want string
	}{
		{"put - /file", 0, ""},
		{"rebalance --json", 0, `"settled":true`},
		{"config --heal-after 10m --dry-run", 0, "dry run: nothing was changed"},
		{"config", 0, "heal-after   5m\n"},
		{"config --heal-after 90s --move-rate 1GiB", 0, "heal-after   1m30s\nmove-rate    1.0 GiB/s\n"},
		{"config --copies 3", cliutil.ExitRefused, "servers"},
		{"rebalance --pause", 0, "rebalancing is paused"},
		{"maintenance on --for 2h", 0, "maintenance mode is on until "},
		{"status", 0, "warning: maintenance mode suspends"},
		{"maintenance off", 0, "maintenance mode is off"},
		{"drain 9", cliutil.ExitRefused, "9"},
		{"drain 1 2", cliutil.ExitRefused, "replica"},
		{"remove 2 --dry-run --json", 0, `{"targets":["2"],"state":"dry_run",`},
		{"remove 2", 0, "removed server 2\n"},
		{"status", 0, "removed  r2"},
		{"cat /file", 0, "contents"},
		{"drain 2:0 --cancel", 0, "in service: disk 2:0"},
		{"rebalance --resume", 0, "rebalancing is on"},
	} {
		poll.NoError(t, c.line, func() error {
			got := run(t.Context(), "contents", strings.Fields("ark "+c.line)...)
			ok := got.code == c.code && strings.Contains(got.out+got.err, c.want)
			return poll.Expect(ok, "%+v, want %d and %q", got, c.code, c.want)
		})
	}
}

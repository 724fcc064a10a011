package main

import (
	"strings"
	"testing"

	"gopherwood/internal/cli/clitest"
	"gopherwood/internal/cli/cliutil"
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

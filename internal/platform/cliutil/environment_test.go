package cliutil

import (
	"log/slog"
	"strings"
	"testing"
)

func TestWarnOfVariables(t *testing.T) {
	for environ, warns := range map[string]string{
		"NOTIFY_SOCKET=/run/x GOPHERWOOD_ARG=--pprof":                               "GOPHERWOOD_ARG is ignored",
		"NOTIFY_SOCKET=/run/x GOPHERWOOD_ARGS=--pprof GOPHERWOOD_SERVER=a:2181 A=B": "",
		"GOPHERWOOD_ARG=--pprof":                                                    "", // of a person
	} {
		var log strings.Builder
		WarnOfVariables(strings.Fields(environ), slog.New(slog.NewTextHandler(&log, nil)))
		if got := log.String(); !strings.Contains(got, warns) || warns == "" && got != "" {
			t.Errorf("%s: logs %q, not %q", environ, got, warns)
		}
	}
}

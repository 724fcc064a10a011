package serve

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
)

func TestHistorySettings(t *testing.T) {
	config := func(lines string) string { return "--config " + clitest.ZooCfg(t, lines, "") }
	file := config("history.maxAge=1d12h\nhistory.maxBytes=2 GB\nhistory.exclude=/b, /a")
	for args, want := range map[string]string{
		"":                      "true {168h0m0s 1073741824 []}",
		"--history 0":           "false {0s 1073741824 []}",
		"--history-bytes 0":     "false {168h0m0s 0 []}",
		"--history-bytes 1.5Gi": "true {168h0m0s 1610612736 []}",
		"--history-bytes 64m":   "true {168h0m0s 67108864 []}",
		file:                    "true {36h0m0s 2000000000 [/a /b]}",
		file + " --history 1h --history-exclude /c --history-exclude /a": "true {1h0m0s 2000000000 [/a /b /c]}",
		config("history.maxAge=0"):                                       "false {0s 1073741824 []}",
		config("history.maxAge=0") + " --history 2w":                     "true {336h0m0s 1073741824 []}",

		"--history 7":                   `--history "7" is not a duration`,
		"--history 7ms":                 "at least 1s",
		"--history-bytes 512":           "at least 1MiB",
		"--history-bytes -1":            "is not a size",
		"--history-bytes 99999999TiB":   "is not a size",
		"--history-exclude /a/":         "is not a znode path",
		config("history.maxBytes=lots"): "history.maxBytes=lots is not a size",
		config("history.exclude=/a,b"):  `has "b", which is not a znode path`,
	} {
		s, err := resolveArgs(t, strings.Fields(args)...)
		got := fmt.Sprint(err)
		if err == nil {
			c := s.daemonConfig(nil)
			got = fmt.Sprintf("%t {%v %d %v}", !c.History.Disabled, c.History.MaxAge, c.History.MaxBytes, c.Server.HistoryExclude)
		}
		if !strings.Contains(got, want) {
			t.Errorf("%s: %s, want %s", args, got, want)
		}
	}
}

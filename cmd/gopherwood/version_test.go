package main

import (
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"testing"
)

func TestVersionOfABuild(t *testing.T) {
	today := strings.TrimSpace(release)
	checkout := []debug.BuildSetting{
		{Key: "vcs.modified", Value: "true"},
		{Key: "vcs.revision", Value: "a493e3f0123456789abc"},
		{Key: "vcs.time", Value: "2026-12-18T23:31:00Z"},
	}
	const unfilled = "$Format:%H %ct$"
	const program = "gopherwood/cmd/gopherwood"
	replaced := &debug.Module{Path: "gopherwood", Version: "v0.0.0", Replace: &debug.Module{Version: "v0.0.0-20261219020000-a493e3f01234"}}
	for _, tt := range []struct {
		name, linker, archived string
		info                   *debug.BuildInfo
		want                   string
	}{
		{"a packager's", "1.2.3-4", unfilled, &debug.BuildInfo{Settings: checkout}, "1.2.3-4, commit a493e3f01234 of 2026-12-18"},
		{"a checkout", "", unfilled, &debug.BuildInfo{Settings: checkout}, today + "+changes, commit a493e3f01234 of 2026-12-18"},
		{"an archive", "", "c9c00590123456789abc 1766100000", &debug.BuildInfo{Main: debug.Module{Version: "(devel)"}},
			today + ", commit c9c005901234 of 2025-12-18"},
		{"a fetched commit", "", unfilled, &debug.BuildInfo{Main: debug.Module{Version: "v0.0.0-20261219020000-a493e3f01234"}},
			today + ", commit a493e3f01234 of 2026-12-19"},
		{"a fetched commit after a tag", "", unfilled,
			&debug.BuildInfo{Main: debug.Module{Version: "v0.2.1-0.20261219020000-a493e3f01234"}},
			today + ", commit a493e3f01234 of 2026-12-19"},
		{"a module that replaces this one", "", unfilled, &debug.BuildInfo{Path: program, Deps: []*debug.Module{replaced}, Settings: checkout},
			today + ", commit a493e3f01234 of 2026-12-19"},
		{"a fetched tag", "", unfilled, &debug.BuildInfo{Main: debug.Module{Version: "v0.2.0"}}, today},
		{"unknown", "", unfilled, nil, today},
	} {
		want := "gopherwood " + tt.want + " (" + runtime.Version() + ", " + runtime.GOOS + "/" + runtime.GOARCH + ")"
		if got := describe(tt.linker, tt.archived, tt.info).String(); got != want {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, want)
		}
	}
}

// TestVersionIsReleased checks that the newest release notes are those of this source's version.
func TestVersionIsReleased(t *testing.T) {
	page, err := os.ReadFile("../../docs/releases.md")
	_, notes, _ := strings.Cut(string(page), "\n## ")
	if first, _, _ := strings.Cut(notes, "\n"); err != nil || first != strings.TrimSpace(release) {
		t.Errorf("docs/releases.md begins with %q, but VERSION says %q; %v", first, release, err)
	}
}

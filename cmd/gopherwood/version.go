package main

import (
	"cmp"
	_ "embed"
	"fmt"
	"io"
	"regexp"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
)

// release is the version of this source. VERSION at the repository's root is a link to this file.
//
//go:embed VERSION
var release string

// archived is the commit that this source was archived from, and its time in seconds: git archive fills them in, and so
// do the pages that offer a download. In a checkout it is as it stands here.
const archived = "$Format:%H %ct$"

// version is set by the linker (-X main.version=…) where somebody packs a version of his own.
var version = ""

func newVersionCmd() *cobra.Command {
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			v := buildVersion()
			return cliutil.EmitText(cmd.OutOrStdout(), asJSON, v, func(w io.Writer) { fmt.Fprintln(w, v) })
		},
	}
	cmd.Flags().BoolVar(&asJSON, "json", false, "print JSON")
	return cmd
}

type buildInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"` // whole from a checkout or an archive, 12 digits from a module that was fetched
	Day      string `json:"day,omitempty"`    // of the commit, in UTC
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// String is what people read: gopherwood 0.2.0, commit a493e3f01234 of 2026-12-18 (go1.26.0, linux/amd64).
func (b buildInfo) String() string {
	commit := ""
	if b.Commit != "" {
		commit = ", commit " + b.Commit[:min(len(b.Commit), shortCommit)] + " of " + b.Day
	}
	return fmt.Sprintf("gopherwood %s%s (%s, %s)", b.Version, commit, b.Go, b.Platform)
}

// shortCommit is how many digits of a commit people get to read, and Go puts into a version.
const shortCommit = 12

func buildVersion() buildInfo {
	info, _ := debug.ReadBuildInfo()
	return describe(version, archived, info)
}

// fetched matches the version that Go gives to a commit without a tag: its time, and what the commit's name begins with.
var fetched = regexp.MustCompile(`[-.](\d{14})-([0-9a-f]{12})$`)

// describe tells of a build by the linker's version, "" if it has none, by what git archive filled in, and by the build's
// information, which may be nil.
func describe(version, archived string, info *debug.BuildInfo) buildInfo {
	b := buildInfo{Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	b.Version = cmp.Or(version, strings.TrimSpace(release))
	if commit, seconds, ok := strings.Cut(archived, " "); ok && !strings.HasPrefix(commit, "$") {
		if n, err := strconv.ParseInt(seconds, 10, 64); err == nil {
			b.Commit, b.Day = commit, time.Unix(n, 0).UTC().Format(time.DateOnly)
		}
	}
	if info == nil {
		return b
	}
	module, isMain := sourceModule(info)
	if m := fetched.FindStringSubmatch(module.Version); m != nil {
		if at, err := time.Parse("20060102150405", m[1]); err == nil {
			b.Commit, b.Day = m[2], at.Format(time.DateOnly)
		}
	}
	if !isMain {
		return b // the settings tell of the checkout that somebody else's main module is in
	}
	for _, s := range info.Settings {
		switch {
		case s.Key == "vcs.revision":
			b.Commit = s.Value
		case s.Key == "vcs.time":
			b.Day, _, _ = strings.Cut(s.Value, "T")
		case s.Key == "vcs.modified" && s.Value == "true" && version == "":
			b.Version += "+changes"
		}
	}
	return b
}

// sourceModule is the module that has this program's source. It is not the main one where another module requires it, as
// one does that replaces gopherwood by a repository's URL.
func sourceModule(info *debug.BuildInfo) (m debug.Module, isMain bool) {
	path := strings.TrimSuffix(info.Path, "/cmd/gopherwood")
	for _, d := range info.Deps {
		if d.Path == path {
			return *cmp.Or(d.Replace, d), false
		}
	}
	return info.Main, true
}

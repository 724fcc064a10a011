// Package flags has the flags that several commands of the coordination service share.
package flags

import (
	"cmp"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"gopherwood/history/change"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// Point is the value of a flag for a point in history: a zxid or a time. *p stays nil unless the flag is given.
func Point(p **change.Moment) pflag.Value {
	return cliutil.Func("point", func(text string) error {
		m, err := change.ParseMoment(text, time.Now())
		*p = &m
		return err
	})
}

// ParseRoots reads the value of --names.
func ParseRoots(text string) (roots []catalog.Root, err error) {
	for _, part := range cliutil.SplitList(text) {
		path, label, labelled := strings.Cut(part, "=")
		if err := zk.ValidatePath(path); err != nil {
			return nil, cliutil.Usagef("--names: %w", err)
		}
		if labelled && catalog.Label(label) != label {
			return nil, cliutil.Usagef("--names %s: invalid label %q; use lowercase letters, digits and -", part, label)
		}
		roots = append(roots, catalog.Root{Path: path, Label: label})
	}
	return roots, nil
}

// ServerVar declares --server, whose default is in the environment.
func ServerVar(f *pflag.FlagSet, p *string) {
	cliutil.ServersVar(f, p, "server", cmp.Or(os.Getenv(cliutil.ServerVariable), cliutil.DefaultServer),
		"servers, as host:port,host:port[/chroot]; overrides "+cliutil.ServerVariable)
}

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

// Point is the value of a flag for a point in history: a zxid or a time.
type Point struct{ Moment *change.Moment } // nil: not given

// Set implements pflag.Value.
func (p *Point) Set(text string) error {
	m, err := change.ParseMoment(text, time.Now())
	if err == nil {
		p.Moment = &m
	}
	return err
}

// String implements pflag.Value.
func (p *Point) String() string {
	if p.Moment == nil {
		return ""
	}
	return p.Moment.String()
}

// Type implements pflag.Value.
func (*Point) Type() string { return "point" }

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

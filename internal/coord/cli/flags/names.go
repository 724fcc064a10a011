package flags

import (
	"cmp"
	"os"
	"strings"

	"github.com/spf13/pflag"

	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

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

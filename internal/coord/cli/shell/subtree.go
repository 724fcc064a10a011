package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/platform/cliutil"
)

const exportHelp = `The file has the data, ACLs, versions and sequence counters of one moment, and no ephemeral znodes
or quotas. It needs READ on every znode, and ADMIN where an ACL has passwords. FILE must not exist; "-" is standard
output.

--server may be a ZooKeeper ensemble. The subtree must then not change meanwhile, unless you add --allow-changes, and
its containers and TTL znodes become persistent, since ZooKeeper does not show their type.`

const importHelp = `SOURCE is a file of "subtree export", a file of "cluster backup", or the connect string of another
ensemble, which may be ZooKeeper. Without --apply the command only prints the plan. It works like undo, while the
ensemble serves: it creates what is missing, and changes or deletes existing znodes only with --overwrite. ACLs and
quotas apply.

Another ensemble is read as "subtree export" reads it, with --from-auth, and with TLS if GOPHERWOOD_TLS_CA is set.`

func newSubtreeCmd() *cobra.Command {
	parent := &cobra.Command{Use: "subtree", Short: "Export one subtree, import it, or restore it from a backup"}
	parent.AddCommand(newExportCmd(), newImportCmd())
	return parent
}

// readSubtree copies a subtree from s.Server. With history.ErrChanging it returns the copy too.
func (s *Shell) readSubtree(cmd *cobra.Command, path string, allowChanges bool) (nodes *history.Subtree, err error) {
	err = s.withoutDeadline(cmd, func(ctx context.Context, c *client.Client) (err error) {
		nodes, err = history.ReadSubtree(ctx, c, path)
		return err
	})
	switch {
	case !errors.Is(err, history.ErrChanging):
		return nodes, err
	case allowChanges:
		return nodes, nil
	}
	return nodes, fmt.Errorf("%w; stop its writers, or accept a copy of no single moment with --allow-changes", err)
}

func newExportCmd() *cobra.Command {
	h, allowChanges := &historyShell{Shell: &Shell{}}, false
	cmd := h.command("export PATH FILE", "Write a subtree to a file", exportHelp, cobra.ExactArgs(2),
		func(cmd *cobra.Command, args []string) error {
			if err := checkPath(args[0]); err != nil {
				return err
			}
			nodes, err := h.readSubtree(cmd, args[0], allowChanges)
			if changing := err; errors.Is(changing, history.ErrChanging) {
				err = h.with(cmd, func(ctx context.Context, v *historyview.View) error { return v.Settle(ctx, nodes) })
				if err != nil {
					return fmt.Errorf("%w (no history could repair the copy: %v)", changing, err)
				}
			}
			if err != nil {
				return err
			}
			return h.saveSubtree(cmd, args[1], nodes)
		})
	cmd.Flags().BoolVar(&allowChanges, "allow-changes", false, "accept a copy that is not of a single moment")
	return cmd
}

func (s *Shell) saveSubtree(cmd *cobra.Command, name string, nodes *history.Subtree) error {
	if name == "-" {
		return historyview.WriteSubtree(cmd.OutOrStdout(), nodes)
	}
	f, err := os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	if err := errors.Join(historyview.WriteSubtree(f, nodes), f.Sync(), f.Close()); err != nil {
		return errors.Join(err, os.Remove(name))
	}
	return s.emitf(cmd.OutOrStdout(), map[string]any{"path": nodes.Path, "file": name, "znodes": len(nodes.Nodes)},
		"exported %d znodes to %s\n", len(nodes.Nodes), cliutil.Printable(name))
}

// importSource is where an import gets its subtree.
type importSource struct {
	from, path, auth string
	allowChanges     bool
}

func newImportCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}, needsSession: true}
	var u undoFlags
	var source importSource
	cmd := h.command("import PATH --from SOURCE", "Bring a subtree in from a file, a backup or another ensemble",
		importHelp, cobra.ExactArgs(1), func(cmd *cobra.Command, args []string) (err error) {
			if err := cmp.Or(u.complete(h, args[0]), checkPath(cmp.Or(source.path, "/"))); err != nil {
				return err
			}
			if u.Import, err = source.load(cmd, h.Shell, u.Path); err != nil {
				return fmt.Errorf("--from %s: %w", cliutil.Printable(source.from), err)
			}
			u.Source = []string{"--from", source.from, "--source-path", u.Import.Path}
			if source.allowChanges {
				u.Source = append(u.Source, "--allow-changes")
			}
			return h.with(cmd, func(ctx context.Context, v *historyview.View) error { return v.Undo(ctx, u.Undo) })
		})
	f := cmd.Flags()
	f.StringVar(&source.from, "from", "", "a file, or host:port,host:port")
	f.StringVar(&source.path, "source-path", "",
		"the subtree's `path` in the source (default: the top of an export, otherwise PATH)")
	f.StringVar(&source.auth, "from-auth", "",
		"credentials for another ensemble, as for --auth; overrides "+fromAuthVariable)
	f.BoolVar(&source.allowChanges, "allow-changes", false, "accept a copy of another ensemble that is not of one moment")
	u.flags(cmd, h)
	return cmd
}

const fromAuthVariable = "GOPHERWOOD_FROM_AUTH"

// load reads the subtree that is to be put at a path of the target.
func (i *importSource) load(cmd *cobra.Command, target *Shell, path string) (*history.Subtree, error) {
	f, err := os.Open(i.from)
	switch {
	case i.from == "":
		return nil, cliutil.Usagef("name a file or an ensemble")
	case err == nil:
		defer f.Close()
		_, chroot, _ := client.ParseServers(target.Server) // the import reports a mistake in it
		return historyview.LoadSubtree(f, i.path, cmp.Or(strings.TrimSuffix(chroot+path, "/"), "/"))
	case !errors.Is(err, os.ErrNotExist) || !strings.Contains(i.from, ":"):
		return nil, cliutil.UsageError{Err: err}
	}
	// The scheme ip proves nothing. It keeps the target's credentials in the environment from being sent.
	auth := cmp.Or(i.auth, os.Getenv(fromAuthVariable), "ip:")
	other := &Shell{Server: i.from, timeout: target.timeout, auth: []string{auth}}
	return other.readSubtree(cmd, cmp.Or(i.path, path), i.allowChanges)
}

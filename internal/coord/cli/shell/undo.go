package shell

import (
	"cmp"
	"context"
	"strconv"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/cli/historyview"
	"gopherwood/internal/coord/history/archive"
	"gopherwood/internal/platform/cliutil"
)

const undoHelp = `Without --apply it only prints the plan. It recreates deleted znodes with their data, ACLs, versions and sequence
counters. Existing znodes stay as they are unless you add --overwrite. Ephemeral znodes never return.

An undo consists of ordinary transactions: sessions continue, watches fire, and ACLs and quotas apply. It is not
atomic. With --apply it fails if anything could not be restored, as when a client has created another znode at the same
path. --into then restores those znodes elsewhere.

An earlier ACL may admit a revoked password, and an old value may return under a more open ACL. The plan lists such
steps, and --apply then changes nothing without --widen-access.

Each run makes a new plan. To apply the plan that you have reviewed, or to finish an interrupted undo, use the command
that it prints: that has a zxid for --to, and --through, which protects later changes.

--plain uses ordinary writes, which also work during a migration.`

func newUndoCmd() *cobra.Command {
	h := &historyShell{Shell: &Shell{}, needsSession: true}
	var u historyview.Undo
	var to, through flags.Point
	var session string
	cmd := h.command("undo PATH --to POINT", "Return a subtree to an earlier state", undoHelp+"\n\n"+momentHelp,
		cobra.ExactArgs(1), func(cmd *cobra.Command, args []string) (err error) {
			if to.Moment == nil {
				return cliutil.Usagef(`undo needs --to with a zxid or a time; "gopherwood history PATH" prints the command for a deletion`)
			}
			u.Path, u.To, u.Apply = args[0], *to.Moment, u.Apply && !h.dryRun
			if m := through.Moment; m != nil {
				if u.Through = m.Zxid; m.IsTime || m.Zxid == 0 {
					return cliutil.Usagef("--through needs the zxid that a plan has printed")
				}
			}
			if u.Session, err = parseSession(session); err != nil {
				return err
			}
			if err := checkPath(cmp.Or(u.Into, "/")); err != nil {
				return err
			}
			if u.Archive != "" {
				if h.archive, err = archive.OpenSource(u.Archive); err != nil {
					return cliutil.Usagef("--archive: %w", err)
				}
			}
			return h.withPath(cmd, u.Path, func(ctx context.Context, v *historyview.View) error {
				return v.Undo(ctx, u)
			})
		})
	f := cmd.Flags()
	f.Var(&to, "to", "the zxid or time to return to")
	f.Var(&through, "through", "leave znodes alone that changed after this zxid, at which the plan was made")
	f.Var(cliutil.Filter(&session), "session", "undo only what the session with this ID did")
	f.BoolVar(&u.Overwrite, "overwrite", false, "also revert existing znodes, and delete those created since")
	f.StringVar(&u.Into, "into", "", "restore the znodes that can't be put back in place below this new `path`")
	f.StringVar(&u.Archive, "archive", "", `directory of "cluster archive", for history that the servers no longer have`)
	f.BoolVar(&u.Plain, "plain", false, "use only ZooKeeper's operations, which cannot restore sequence counters and versions")
	f.BoolVar(&u.WidenAccess, "widen-access", false, "consent to the steps that the plan shows as widening access")
	f.BoolVar(&u.Apply, "apply", false, "carry out the plan")
	cliutil.DryRunVar(f, &h.dryRun, "print the plan even with --apply")
	return cmd
}

// parseSession returns 0 for "".
func parseSession(text string) (int64, error) {
	id, err := strconv.ParseUint(text, 0, 64)
	if text != "" && (err != nil || id == 0) {
		return 0, cliutil.Usagef("--session %q is not a session ID; write it as history prints it, such as 0x1000a2b3c4d0001", text)
	}
	return int64(id), nil
}

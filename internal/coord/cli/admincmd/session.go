package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

const endSessionHelp = `The session expires at once: its ephemeral znodes are deleted, its locks pass on, and its client is
disconnected and then told. A client that is frozen or cut off does not know yet, so make sure that it no
longer works under those locks. "gopherwood stat" shows a znode's ephemeralOwner. A local session is found
only if its server is in --admin. A session that does not exist exits with 3.`

func newEndSessionCmd() *cobra.Command {
	c, dryRun := &clustercmd.Client{}, false
	cmd := c.Command("end-session SESSION_ID", "Expire a client's session", endSessionHelp, cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, args []string) error {
			if _, err := adminserver.ParseSessionID(args[0]); err != nil {
				return cliutil.UsageError{Err: err}
			}
			ended, err := endSessionOnAny(ctx, c, args[0], dryRun)
			if err != nil {
				return err
			}
			format := "session %s has ended\n"
			if dryRun {
				format = "would end session %s\n" + cliutil.DryRunNote + "\n"
			}
			return cliutil.EmitText(cmd.OutOrStdout(), c.JSON(), ended, func(w io.Writer) {
				fmt.Fprintf(w, format, ended.Session)
			})
		})
	cliutil.DryRunVar(cmd.Flags(), &dryRun, "check that the session can be ended")
	return cmd
}

// endSessionOnAny tries the members in turn: one may lack a quorum, or not have a local session.
func endSessionOnAny(
	ctx context.Context, c *clustercmd.Client, id string, dryRun bool,
) (ended adminserver.EndedSession, failed error) {
	alive, err := c.Alive(ctx)
	if err != nil {
		return ended, err
	}
	path := adminserver.EndSessionPath
	if dryRun {
		path = adminserver.EndSessionDryRunPath
	}
	var gone error
	for _, member := range alive {
		err := member.Ask(ctx, http.MethodPost, path, url.Values{"id": {id}}, &ended)
		switch refusal, _ := errors.AsType[*admin.Error](err); {
		case err == nil:
			return ended, nil
		case refusal != nil && refusal.Status == http.StatusGone:
			gone = &cliutil.CodeError{Code: cliutil.ExitNoNode, Err: err}
		case refusal != nil && (refusal.Status == http.StatusNotFound || refusal.Status == http.StatusMethodNotAllowed):
			failed = cmp.Or(failed, fmt.Errorf(
				"%s cannot end sessions; it must be a coordination server of version 0.5.0 or later", member.Addr))
		default:
			failed = err
		}
	}
	return ended, cmp.Or(gone, failed)
}

package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/cliutil"
)

const arkDenyHelp = `Name the certificate by its PEM file, by the ID of a client that uses it ("ark clients"), or by its key. All
servers then refuse every certificate with that key, and end its connections. What its clients have not written back
is lost, and their locks are released after a minute. Without an argument, it lists the denied certificates.

It is refused for the command's own certificate, and for one that the metadata quorum or a last replica needs. It is
also refused if it would have no effect: for a CA, and for a file whose certificate has expired or is not from the
cluster's CAs, unless a client is connected with it.`

func newArkDenyCmd() *cobra.Command {
	s, cancel := &arkShell{role: wire.RoleAdmin}, false
	args := func(cmd *cobra.Command, args []string) error {
		if cancel && len(args) == 0 {
			return errors.New("--cancel needs a certificate's file or key")
		}
		return cobra.MaximumNArgs(1)(cmd, args)
	}
	cmd := s.adminCommand("deny [FILE | CLIENT | KEY]", "Withdraw a certificate's access, or list the denied ones",
		arkDenyHelp, args,
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			if len(args) == 0 {
				all, err := c.Admin().Denials(ctx)
				if err != nil {
					return err
				}
				return s.show(cmd.OutOrStdout(), all, func(w io.Writer) { writeDenials(w, all) })
			}
			d, err := arkadmin.ChangeDenial(ctx, c, args[0], arkadmin.DenialChange{Cancel: cancel, DryRun: s.dryRun})
			if err != nil {
				return err
			}
			return s.show(cmd.OutOrStdout(), d, func(w io.Writer) { writeDenial(w, d, cancel, s.dryRun) })
		})
	cmd.Flags().BoolVar(&cancel, "cancel", false, "give the certificate its access back")
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "check that the request would be accepted")
	return cmd
}

func writeDenial(w io.Writer, d ark.Denial, cancelled, dryRun bool) {
	what, state := "key "+d.Key, "is denied"
	if d.Name != "" {
		what = fmt.Sprintf("certificate %s (%s)", cliutil.Printable(d.Name), what)
	}
	switch {
	case cancelled && dryRun:
		state = "would get its access back"
	case cancelled:
		state = "is no longer denied"
	case dryRun:
		state = "would be denied"
	}
	fmt.Fprintln(w, what, state)
}

func writeDenials(w io.Writer, all []ark.Denial) {
	t := newTable(w, "KEY", "CERTIFICATE", "DENIED")
	for _, d := range all {
		t.row(d.Key, d.Name, d.Time.Format(time.RFC3339))
	}
	t.flush()
}

package arkcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/pki"
	"gopherwood/internal/platform/cliutil"
)

const arkCertsHelp = `Create a certificate authority in a directory, and certificates with roles.

A reader can only read, a writer can also change files, and an admin can also change the cluster. A new
directory also gets admin.pem, writer.pem and reader.pem. Existing files are kept, so run it again to add
certificates. To renew one, remove its file first. Each file has a certificate, valid for five years, and its
private key: pass it as --tls-cert, with ca.pem as --tls-ca. Keep ca-key.pem off the servers.`

// certsFlags has the names for each role.
type certsFlags struct {
	names [wire.RoleServer + 1][]string
	json  bool
}

func newArkCertsCmd() *cobra.Command {
	c := &certsFlags{}
	cmd := &cobra.Command{
		Use: "certs DIR", Short: "Create a certificate authority, and certificates with roles", Long: arkCertsHelp, Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		Example: "  gopherwood ark certs certs --server a,b,c\n  gopherwood ark certs certs --writer alice --reader prometheus",
		RunE: func(cmd *cobra.Command, args []string) error {
			subjects, err := c.subjects(pki.HasAuthority(args[0]))
			if err != nil {
				return cliutil.UsageError{Err: err}
			}
			files, err := pki.Ensure(args[0], subjects)
			if err != nil {
				return err
			}
			text := func(w io.Writer) { writeCerts(w, args[0], files) }
			return cliutil.EmitText(cmd.OutOrStdout(), c.json, files, text)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&c.names[wire.RoleServer], "server", nil,
		"host names or addresses of servers, as in --masters and --address, without ports; or *.DOMAIN")
	cliutil.AliasServers(f, "server")
	f.StringSliceVar(&c.names[wire.RoleAdmin], "admin", nil, "names of administrators")
	f.StringSliceVar(&c.names[wire.RoleWriter], "writer", nil, "names of clients that may change files")
	f.StringSliceVar(&c.names[wire.RoleReader], "reader", nil, "names of clients that may only read")
	f.BoolVar(&c.json, "json", false, "print JSON")
	return cmd
}

func (c *certsFlags) subjects(hasAuthority bool) (all []pki.Subject, err error) {
	if !hasAuthority && len(c.names[wire.RoleServer]) == 0 {
		return nil, errors.New("a new CA needs --server with the hosts of the servers; to add a client, give the directory of the existing CA")
	}
	for role := wire.RoleServer; role > wire.NoRole; role-- {
		if !hasAuthority && role != wire.RoleServer {
			all = append(all, pki.Subject{Name: role.String(), Role: role})
		}
		for _, name := range c.names[role] {
			all = append(all, pki.Subject{Name: strings.TrimSpace(name), Role: role})
			err = cmp.Or(err, all[len(all)-1].Check())
		}
	}
	return all, err
}

func writeCerts(w io.Writer, dir string, files []pki.File) {
	t := newTable(w, "FILE", "ROLE", "EXPIRES", "STATE")
	for _, f := range files {
		state := "kept"
		if f.Created {
			state = "created"
		}
		t.row(f.Path, f.Role, f.Expires.Format(time.DateOnly), state)
	}
	t.flush()
	fmt.Fprintf(w, "give each server and client its file: --tls-cert FILE --tls-ca %s\n",
		cliutil.Printable(filepath.Join(dir, pki.CAFile)))
}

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

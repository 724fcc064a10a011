package arkcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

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
			return cliutil.Emit(cmd.OutOrStdout(), c.json, files, whole(text))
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

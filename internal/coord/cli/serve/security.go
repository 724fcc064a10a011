package serve

import (
	"fmt"
	"log/slog"
	"math"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"golang.org/x/sys/unix"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/cliutil"
)

// identities is where serve was told to find who clients are.
type identities struct {
	saslUsers  string
	auditLog   string
	auditBytes int64
	jaas       string
	keytab     string
	principal  string
}

func (i *identities) flags(f *pflag.FlagSet) {
	f.StringVar(&i.saslUsers, "sasl-users", "", `SASL users file; "gopherwood sasl-user" generates its lines`)
	f.StringVar(&i.auditLog, "audit-log", "", "audit log file: one line per change, with user and address (default with audit.enable=true: "+defaultAudit+")")
	f.Var(cliutil.Size{Bytes: &i.auditBytes, Min: zoocfg.MinAuditBytes, Max: math.MaxInt64}, "audit-log-bytes",
		"maximum size of the audit log and its rotated file (default: 1GiB, or a tenth of a smaller volume)")
	f.StringVar(&i.jaas, "jaas", "", "JAAS file whose Server section has the SASL users or the keytab (java.security.auth.login.config)")
	f.StringVar(&i.keytab, "krb5-keytab", "", "Kerberos keytab file; requires --krb5-principal")
	f.StringVar(&i.principal, "krb5-principal", "", "Kerberos principal, such as zookeeper/host.example.com@EXAMPLE.COM")
}

// defaultAudit is where ZooKeeper's own configuration puts its audit log.
const defaultAudit = "zookeeper_audit.log"

// auditLog is the name of the audit log; "" if there is none.
func (s *settings) auditLog() string {
	if s.identities.auditLog != "" || !s.file.Security.Audit {
		return s.identities.auditLog
	}
	for _, dir := range []string{".", s.file.System["zookeeper.log.dir"], os.Getenv("ZOO_LOG_DIR")} {
		if name := filepath.Join(dir, defaultAudit); unix.Access(dir, unix.W_OK) == nil || dir != "" && unix.Access(name, unix.W_OK) == nil {
			return name
		}
	}
	return filepath.Join(s.dataDir, defaultAudit)
}

// security is what this server asks of its clients, except for the SASL mechanisms. Its errors are usage errors.
func (s *settings) security(log *slog.Logger) (server.Security, error) {
	f := &s.file.Security
	c := server.Security{SASLInACLs: f.SASLProvider, SuperUsers: f.SuperUsers, KeepFailedSASL: f.KeepFailedSASL, DigestAlgorithm: f.DigestAlg, NoDigest: f.NoDigest,
		SkipACL: f.SkipACL, AnySASLUser: f.AnySASLUser}
	switch {
	case f.RequireSASL:
		c.Enforce = []string{"sasl"}
	case f.Enforce && len(f.EnforceSchemes) == 0:
		return c, cliutil.Usagef("enforce.auth.enabled=true needs enforce.auth.schemes, such as sasl,x509")
	case f.Enforce:
		c.Enforce = f.EnforceSchemes
	}
	if c.SkipACL {
		log.Warn("skipACL=yes: ACL checks are disabled")
	}
	return c, nil
}

// NewSASLUserCommand returns the command sasl-user.
func NewSASLUserCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "sasl-user NAME",
		Short: "Generate a user's entries for the --sasl-users file",
		Long: `Generate a user's entries for the file that serve --sasl-users reads: one for DIGEST-MD5, one for
SCRAM-SHA-256.

The password is the first line of standard input. The entries hold verifiers, not the password, but keep
them secret: the DIGEST-MD5 verifier is enough to log in, and the SCRAM-SHA-256 one allows offline guessing.`,
		Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			password, err := cliutil.ReadPassword(cmd.InOrStdin(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			lines, err := sasl.Lines(args[0], password)
			if err != nil {
				return cliutil.UsageError{Err: err}
			}
			_, err = fmt.Fprint(cmd.OutOrStdout(), lines)
			return err
		},
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	return cmd
}

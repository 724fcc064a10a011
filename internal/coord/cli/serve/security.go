package serve

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/platform/cliutil"
)

// defaultAudit is where ZooKeeper's own configuration puts its audit log.
const defaultAudit = "zookeeper_audit.log"

// auditLog is the name of the audit log; "" if there is none.
func (s *settings) auditLog() string {
	if s.AuditLog != "" || !s.Auth.Audit {
		return s.AuditLog
	}
	for _, dir := range []string{".", s.System["zookeeper.log.dir"], os.Getenv("ZOO_LOG_DIR")} {
		if name := filepath.Join(dir, defaultAudit); unix.Access(dir, unix.W_OK) == nil || dir != "" && unix.Access(name, unix.W_OK) == nil {
			return name
		}
	}
	return filepath.Join(s.DataDir, defaultAudit)
}

// NewSASLUserCommand returns the command sasl-user.
func NewSASLUserCommand() *cobra.Command {
	return &cobra.Command{
		Use:   "sasl-user NAME",
		Short: "Generate a user's entries for the --sasl-users file",
		Long: `Generate a user's entries for the file that serve --sasl-users reads: one for DIGEST-MD5, one for
SCRAM-SHA-256. Append them for an existing user to give it a second password.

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
}

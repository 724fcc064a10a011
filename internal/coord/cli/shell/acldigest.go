package shell

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/cliutil"
)

// NewACLDigestCommand returns the command that prints the digest of a user and password for an ACL.
func NewACLDigestCommand() *cobra.Command {
	var algorithm string
	cmd := &cobra.Command{
		Use:   "acl-digest USER",
		Short: "Compute the digest ACL ID for a user and password",
		Long: `Compute the ID that a digest ACL needs for a user and password: USER:HASH.

The password is the first line of standard input. With the user super, the output is also the value of
DigestAuthenticationProvider.superDigest.`,
		Args: cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if args[0] == "" || strings.Contains(args[0], ":") {
				return cliutil.Usagef("invalid user %q: the name must not be empty or contain a colon; the password is read from standard input", args[0])
			}
			password, err := cliutil.ReadPassword(cmd.InOrStdin(), cmd.ErrOrStderr())
			if err != nil {
				return err
			}
			if password == "" {
				return cliutil.Usagef("there is no password on standard input")
			}
			id, ok := server.DigestID(args[0]+":"+password, algorithm)
			if !ok {
				return cliutil.Usagef("--algorithm %q is unknown; use one such as SHA1, SHA-256 or SHA-512", algorithm)
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), id)
			return err
		},
	}
	cmd.Flags().StringVar(&algorithm, "algorithm", "SHA1", "hash algorithm; must match the servers' DigestAuthenticationProvider.digestAlg")
	return cmd
}

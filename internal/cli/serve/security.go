package serve

import (
	"errors"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/sasl"
	"gopherwood/internal/sasl/krb5"
	"gopherwood/internal/server"
	"gopherwood/internal/textfile"
)

// identities is where serve was told to find who clients are.
type identities struct {
	saslUsers    string
	auditLog     string
	jaas         string
	keytab       string
	principal    string
	jaasFromEnv  bool
	loginSection string
}

func (i *identities) flags(f *pflag.FlagSet) {
	f.StringVar(&i.saslUsers, "sasl-users", "", `SASL users file; "gopherwood sasl-user" generates its lines`)
	f.StringVar(&i.auditLog, "audit-log", "", "audit log file: one line per change, with user and address (default with audit.enable=true: "+defaultAudit+")")
	f.StringVar(&i.jaas, "jaas", "", "JAAS file whose Server section has the SASL users or the keytab (java.security.auth.login.config)")
	f.StringVar(&i.keytab, "krb5-keytab", "", "Kerberos keytab file; requires --krb5-principal")
	f.StringVar(&i.principal, "krb5-principal", "", "Kerberos principal, such as zookeeper/host.example.com@EXAMPLE.COM")
}

// defaultAudit is where ZooKeeper's own configuration puts its audit log.
const defaultAudit = "zookeeper_audit.log"

// auditLog is the name of the audit log; "" if there is none.
func (s *settings) auditLog() string {
	if s.identities.auditLog == "" && s.file.Security.Audit {
		return defaultAudit
	}
	return s.identities.auditLog
}

const (
	jaasProperty   = "java.security.auth.login.config"
	defaultSection = "Server"
)

// security is how clients of this server prove who they are. Its errors are usage errors.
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
	i := s.identities
	if i.jaas == "" {
		i.jaas, i.jaasFromEnv = f.JAASFile, f.JAASFromJVM
	}
	i.loginSection = f.LoginSection
	var err error
	if c.SASL, err = i.mechanisms(s, log); err != nil {
		return c, cliutil.UsageError{Err: err}
	}
	return c, nil
}

// mechanisms are the SASL mechanisms that there is something for: users, a keytab.
func (i *identities) mechanisms(s *settings, log *slog.Logger) ([]sasl.Mechanism, error) {
	f := &s.file.Security
	users := sasl.NewUsers()
	if i.saslUsers != "" {
		text, err := readSecret(i.saslUsers, log)
		if err == nil {
			err = users.ReadFile(text)
		}
		if err != nil {
			return nil, fmt.Errorf("--sasl-users %s: %w", i.saslUsers, err)
		}
	}
	if err := i.takeJAAS(users, log); err != nil {
		return nil, fmt.Errorf("the JAAS file %s (--jaas, %s): %w", i.jaas, jaasProperty, err)
	}
	if f.SuperPassword != "" {
		if err := users.SetPassword("super", f.SuperPassword); err != nil {
			return nil, fmt.Errorf("SASLAuthenticationProvider.superPassword: %w", err)
		}
	}
	var all []sasl.Mechanism
	for _, m := range users.Mechanisms() {
		if m.Name() == "DIGEST-MD5" && f.FIPS {
			log.Warn("fips-mode=true: DIGEST-MD5 is disabled")
			continue
		}
		all = append(all, m)
	}
	switch {
	case (i.keytab == "") != (i.principal == ""):
		return nil, errors.New("give both --krb5-keytab and --krb5-principal, or neither")
	case i.keytab != "" && f.BadNameRules != nil:
		return nil, fmt.Errorf("security.auth_to_local cannot be applied: %w", f.BadNameRules)
	case i.keytab != "":
		a, err := krb5.Load(i.keytab, i.principal, sasl.Names{RemoveHost: f.RemoveHost, RemoveRealm: f.RemoveRealm, Rules: f.NameRules})
		if err != nil {
			return nil, fmt.Errorf("--krb5-keytab, --krb5-principal (keyTab, principal): %w", err)
		}
		all = append(all, a)
	}
	var names []string
	for _, m := range all {
		names = append(names, m.Name())
	}
	if len(names) > 0 {
		log.Info("SASL authentication enabled", "mechanisms", names, "users", users.Len())
	}
	return all, nil
}

// takeJAAS takes the users and the keytab of a JAAS file's section.
func (i *identities) takeJAAS(users *sasl.Users, log *slog.Logger) error {
	if i.jaas == "" {
		return nil
	}
	text, err := readSecret(i.jaas, log)
	if err != nil {
		return err
	}
	sections, err := sasl.ParseJAAS(text)
	if err != nil {
		return err
	}
	name := i.loginSection
	if name == "" {
		name = defaultSection
	}
	logins, ok := sections[name]
	switch {
	case !ok && (i.jaasFromEnv || sections[learnerSection] != nil): // the file may be there for others
		log.Warn("SASL disabled: the JAAS file has no server section", "file", i.jaas, "section", name)
	case !ok:
		return fmt.Errorf("it has no section %s", name)
	}
	for k := range logins {
		if err := i.takeLogin(&logins[k], users, log); err != nil {
			return fmt.Errorf("section %s: %w", name, err)
		}
	}
	return nil
}

func (i *identities) takeLogin(l *sasl.Login, users *sasl.Users, log *slog.Logger) error {
	switch {
	case l.IsDigest():
		return l.AddTo(users)
	case !l.IsKrb5():
		log.Warn("ignoring an unsupported login module in the JAAS file", "module", l.Module)
		return nil
	case i.keytab != "" || i.principal != "": // a flag wins
		return nil
	}
	if i.keytab, i.principal = l.Option("keyTab"), l.Option("principal"); i.keytab == "" || i.principal == "" {
		return errors.New("Krb5LoginModule needs keyTab and principal")
	}
	return nil
}

// readSecret reads a file of passwords or verifiers.
func readSecret(name string, log *slog.Logger) (string, error) {
	if st, err := os.Stat(name); err == nil && st.Mode().Perm()&0o044 != 0 {
		log.Warn("a password file is readable by other users; restrict it (chmod 600)", "file", name)
	}
	return textfile.Read(name, sasl.MaxFileBytes)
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

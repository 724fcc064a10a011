package serve

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"slices"
	"strings"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/coord/sasl/krb5"
	"gopherwood/internal/coord/sasl/peerauth"
	"gopherwood/internal/platform/filewatch"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/textfile"
)

// The default sections of a JAAS file: for clients, for logging in to other servers, and for accepting them.
const (
	clientsSection = "Server"
	learnerSection = "QuorumLearner"
	serverSection  = "QuorumServer"
)

// logins is one reading of the files with passwords and keys.
type logins struct {
	s   *settings
	log *slog.Logger

	jaas     string // "": none
	sections map[string][]sasl.Login
	files    filewatch.Stamps // that were read, or tried

	clients []sasl.Mechanism
	peers   *peerauth.Secrets // nil: no SASL between servers
}

func (s *settings) newLogins(log *slog.Logger) *logins {
	file := strings.TrimPrefix(s.Auth.JAASFile, "=") // Java's way to override its other files
	return &logins{s: s, log: log, jaas: cmp.Or(s.Auth.JAASFlag, localPath(file))}
}

// localPath also takes a file: URL.
func localPath(name string) string {
	if len(name) > len("file:") && strings.EqualFold(name[:len("file:")], "file:") {
		return strings.TrimPrefix(name[len("file:"):], "//")
	}
	return name
}

// read fills in clients and peers.
func (l *logins) read() error {
	if err := l.readJAAS(); err != nil {
		return err
	}
	if err := l.readClients(); err != nil {
		return err
	}
	if q := l.s.Auth.Quorum; !q.Enabled || !l.s.IsEnsemble() {
		return nil
	}
	return l.readPeers()
}

func (l *logins) readJAAS() error {
	if l.jaas == "" {
		return nil
	}
	text, err := l.readSecret(l.jaas)
	if err == nil {
		l.sections, err = sasl.ParseJAAS(text)
	}
	return l.inJAAS(err)
}

func (l *logins) inJAAS(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("the JAAS file %s (--jaas, %s): %w", l.jaas, config.JAASKey, err)
}

// readSecret reads a file of passwords or verifiers.
func (l *logins) readSecret(name string) (string, error) {
	l.files.Add(name)
	if st, err := os.Stat(name); err == nil && st.Mode().Perm()&0o044 != 0 {
		l.log.Warn("a password file is readable by other users; restrict it (chmod 600)", "file", name)
	}
	return textfile.Read(name, sasl.MaxFileBytes)
}

// section is a JAAS section with its properties expanded.
func (l *logins) section(name string) (modules []sasl.Login, err error) {
	for _, module := range l.sections[name] {
		module.Options = maps.Clone(module.Options)
		if err := module.Expand(l.s.System); err != nil {
			return nil, l.inJAAS(fmt.Errorf("section %s: %w", name, err))
		}
		modules = append(modules, module)
	}
	return modules, nil
}

// kerberosIn is a section's first Kerberos module, or nil.
func kerberosIn(modules []sasl.Login) *sasl.Login {
	if i := slices.IndexFunc(modules, func(m sasl.Login) bool { return m.IsKrb5() }); i >= 0 {
		return &modules[i]
	}
	return nil
}

// keysOf reads the keytab of a Kerberos module.
func (l *logins) keysOf(module *sasl.Login, section string) (*krb5.Keys, error) {
	keytab, principal := localPath(module.Option("keyTab")), module.Option("principal")
	if keytab == "" || principal == "" || principal == "*" {
		return nil, l.inJAAS(fmt.Errorf("section %s: Krb5LoginModule needs keyTab and principal, such as zookeeper/host.example.com; a ticket cache is not used", section))
	}
	l.files.Add(keytab)
	keys, err := krb5.LoadKeys(keytab, principal, l.s.Auth.Realms)
	if err != nil {
		return nil, l.inJAAS(fmt.Errorf("section %s (keyTab, principal): %w", section, err))
	}
	return keys, nil
}

// addUsers takes the user_ options of any module. Beside Kerberos, ZooKeeper takes none, so only DigestLoginModule counts then.
func (l *logins) addUsers(users *sasl.Users, modules []sasl.Login, section string) {
	kerberos := kerberosIn(modules) != nil
	for _, module := range modules {
		if kerberos && !module.IsDigest() {
			if !module.IsKrb5() {
				l.log.Warn("ignoring a login module beside Krb5LoginModule, as ZooKeeper does", "section", section, "module", module.Module)
			}
		} else if skipped := module.AddTo(users); skipped != nil {
			l.log.Warn("some users of the JAAS file cannot log in", "section", section, "error", skipped)
		}
	}
}

// clientSection is the name of the section for clients.
func (l *logins) clientSection() string {
	return cmp.Or(l.s.Auth.LoginSection, clientsSection)
}

// readClients makes the SASL mechanisms that there is something for: users, a keytab.
func (l *logins) readClients() error {
	f := &l.s.Auth
	name := l.clientSection()
	modules, err := l.clientModules(name)
	if err != nil {
		return err
	}
	users, err := l.clientUsers(modules, name)
	if err != nil {
		return err
	}
	for _, m := range users.Mechanisms() {
		if m.Name() == "DIGEST-MD5" && f.FIPS {
			l.log.Warn("fips-mode=true: DIGEST-MD5 is disabled")
			continue
		}
		l.clients = append(l.clients, m)
	}
	if err := l.addClientKeys(kerberosIn(modules), name); err != nil {
		return err
	}
	names := lists.Map(l.clients, sasl.Mechanism.Name)
	if len(names) > 0 {
		l.log.Info("SASL authentication enabled", "mechanisms", names, "users", users.Len())
	} else if len(modules) > 0 {
		l.log.Warn(`no client can log in: the JAAS section has neither user_NAME="PASSWORD" options nor a Kerberos principal`, "file", l.jaas, "section", name)
		l.clients = []sasl.Mechanism{sasl.Digest(users)} // so that attempts fail, as in ZooKeeper
	}
	return nil
}

func (l *logins) clientModules(name string) ([]sasl.Login, error) {
	f := &l.s.Auth
	forOthers := f.JAASFromJVM && l.s.Auth.JAASFlag == "" || l.sections[cmp.Or(f.Quorum.LearnerSection, learnerSection)] != nil
	switch {
	case l.jaas == "" || l.sections[name] != nil:
		return l.section(name)
	case !forOthers:
		return nil, l.inJAAS(fmt.Errorf("it has no section %s", name))
	}
	if l.s.Auth.Quorum.Enabled {
		l.log.Info("clients cannot log in with SASL: the JAAS file has no section for them", "file", l.jaas, "section", name)
	} else {
		l.log.Warn("SASL disabled: the JAAS file has no server section", "file", l.jaas, "section", name)
	}
	return nil, nil
}

func (l *logins) clientUsers(modules []sasl.Login, section string) (*sasl.Users, error) {
	users := sasl.NewUsers()
	if file := l.s.Auth.UsersFile; file != "" {
		text, err := l.readSecret(file)
		if err == nil {
			err = users.ReadFile(text)
		}
		if err != nil {
			return nil, fmt.Errorf("--sasl-users %s: %w", file, err)
		}
		rotating, withoutSCRAM := users.Rotating()
		if rotating != nil {
			l.log.Warn("some users have two passwords, which both log in; remove the old one when "+
				"gopherwood cluster sessions --old-password lists nobody", "users", rotating)
		}
		if withoutSCRAM != nil {
			l.log.Warn("the new passwords of some users do not work with SCRAM-SHA-256; generate the lines of their old "+
				"passwords again with gopherwood sasl-user", "users", withoutSCRAM)
		}
	}
	l.addUsers(users, modules, section)
	if password := l.s.Auth.SuperPassword; password != "" {
		before := users.Len()
		if err := users.SetPassword("super", password); err != nil {
			return nil, fmt.Errorf("SASLAuthenticationProvider.superPassword: %w", err)
		}
		if users.Len() > before && len(modules) > 0 {
			l.log.Warn("SASLAuthenticationProvider.superPassword enables the user super, although the JAAS file has no user_super, which ZooKeeper needs for that; remove the key if that is not intended")
		}
	}
	return users, nil
}

// addClientKeys adds Kerberos. The flags win over the module, which may be nil.
func (l *logins) addClientKeys(module *sasl.Login, section string) (err error) {
	f := &l.s.Auth
	names := f.Names
	var keys *krb5.Keys
	switch {
	case (f.Keytab == "") != (f.Principal == ""):
		return errors.New("give both --krb5-keytab and --krb5-principal, or neither")
	case f.Keytab == "" && module == nil:
		return nil
	case f.BadNameRules != nil:
		return fmt.Errorf("security.auth_to_local cannot be applied: %w", f.BadNameRules)
	case f.Keytab != "":
		l.files.Add(f.Keytab)
		if keys, err = krb5.LoadKeys(f.Keytab, f.Principal, f.Realms); err != nil {
			return fmt.Errorf("--krb5-keytab, --krb5-principal (keyTab, principal): %w", err)
		}
	case module.Option("principal") == "*":
		l.log.Warn(`principal="*" accepts no Kerberos login, as in ZooKeeper; name this server's principal`, "file", l.jaas, "section", section)
		return nil
	default:
		if keys, err = l.keysOf(module, section); err != nil {
			return err
		}
		// ZooKeeper always takes the default realm. The machine's is often a placeholder, which must not change the names in ACLs.
		if realm := keys.DefaultRealm(); f.Realms.IsNamed() {
			names.Realm = realm
		} else if realm != "" && !strings.HasSuffix(keys.Principal(), "@"+realm) {
			l.log.Warn("Kerberos names are shortened for this server's realm, not for the default_realm of /etc/krb5.conf as in ZooKeeper; to change that, set java.security.krb5.conf",
				"principal", keys.Principal(), "default_realm", realm)
		}
	}
	l.clients = append(l.clients, krb5.NewAcceptor(keys, names))
	return nil
}

// quorumSections are those for logging in to other servers, and for accepting them.
func (l *logins) quorumSections() (learner, server string) {
	q := &l.s.Auth.Quorum
	return cmp.Or(q.LearnerSection, learnerSection), cmp.Or(q.ServerSection, serverSection)
}

// readPeers reads both of them.
func (l *logins) readPeers() error {
	learner, server := l.quorumSections()
	if l.jaas == "" {
		return fmt.Errorf("quorum.auth.enableSasl needs a JAAS file with the sections %s and %s; name it with -D%s in SERVER_JVMFLAGS, or with --jaas", learner, server, config.JAASKey)
	}
	l.peers = &peerauth.Secrets{ServicePrincipal: cmp.Or(l.s.Auth.Quorum.ServicePrincipal, "zkquorum/localhost")}
	if l.s.Auth.CanonicalHosts {
		l.peers.Resolver = net.DefaultResolver
	}
	for _, m := range l.s.Server.Members {
		l.peers.Hosts = append(l.peers.Hosts, m.Host)
	}
	for _, side := range []struct {
		name string
		take func([]sasl.Login, string) error
	}{{learner, l.takeLearner}, {server, l.takeServer}} {
		modules, err := l.section(side.name)
		if err == nil && len(modules) == 0 {
			err = l.inJAAS(fmt.Errorf("it has no section %s, which quorum.auth.enableSasl needs", side.name))
		}
		if err == nil {
			err = side.take(modules, side.name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (l *logins) takeLearner(modules []sasl.Login, section string) error {
	if module := kerberosIn(modules); module != nil {
		keys, err := l.keysOf(module, section)
		if err == nil {
			l.peers.Initiator, err = krb5.NewInitiator(keys, l.s.Auth.Realms)
		}
		return err
	}
	l.peers.User, l.peers.Password = modules[0].Option("username"), modules[0].Option("password")
	if l.peers.User == "" || l.peers.Password == "" {
		return l.inJAAS(fmt.Errorf("section %s needs username and password, or Krb5LoginModule", section))
	}
	return nil
}

func (l *logins) takeServer(modules []sasl.Login, section string) error {
	users := sasl.NewUsers()
	if l.addUsers(users, modules, section); users.Len() > 0 {
		l.peers.Mechanisms = append(l.peers.Mechanisms, sasl.SCRAM(users))
	}
	if module := kerberosIn(modules); module != nil {
		keys, err := l.keysOf(module, section)
		if err != nil {
			return err
		}
		l.peers.Mechanisms = append(l.peers.Mechanisms, krb5.NewAcceptor(keys, sasl.Names{}))
	}
	if len(l.peers.Mechanisms) == 0 {
		return l.inJAAS(fmt.Errorf(`section %s needs user_NAME="PASSWORD" options, or Krb5LoginModule`, section))
	}
	if user := l.peers.User; user != "" && !slices.ContainsFunc(modules, func(m sasl.Login) bool { return m.Options["user_"+user] == l.peers.Password }) {
		l.log.Warn("this JAAS file does not accept its own username and password for other servers; unless theirs do, the next connection to them will fail",
			"file", l.jaas, "section", section, "user", user)
	}
	return nil
}

package entrypoint

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/config"
	"gopherwood/zk"
)

// bitnamiNames are the variables that may be given as a file.
func bitnamiNames() []string {
	names := []string{
		"ZOO_DATA_LOG_DIR", "ZOO_SERVER_ID", "ZOO_SERVERS", "ZOO_ENABLE_ADMIN_SERVER", "ZOO_LOG_LEVEL", "ZOO_RECONFIG_ENABLED",
		"ZOO_LISTEN_ALLIPS_ENABLED", "ZOO_ENABLE_PROMETHEUS_METRICS", "ZOO_PROMETHEUS_METRICS_PORT_NUMBER", "ZOO_ENABLE_AUTH",
		"ZOO_CLIENT_USER", "ZOO_CLIENT_PASSWORD", "ZOO_SERVER_USERS", "ZOO_SERVER_PASSWORDS", "ZOO_ENABLE_QUORUM_AUTH",
		"ZOO_TLS_CLIENT_ENABLE", "ZOO_TLS_PORT_NUMBER", "ZOO_TLS_QUORUM_ENABLE", "ALLOW_ANONYMOUS_LOGIN", "ALLOW_EMPTY_PASSWORD",
		"ZOO_ADMIN_SERVER_ADDRESS", "ZOO_FIPS_MODE",
		"ZOO_QUORUM_LEARNER_USER", "ZOO_QUORUM_LEARNER_PASSWORD", "ZOO_QUORUM_SERVER_USERS", "ZOO_QUORUM_SERVER_PASSWORDS",
	}
	for _, v := range bitnamiVariables {
		names = append(names, v.name)
	}
	for _, side := range tlsSides {
		for _, s := range side.settings() {
			names = append(names, s.name)
		}
	}
	return names
}

// tlsSide is TLS for clients, or between servers.
type tlsSide struct{ variables, keys, auth string }

var tlsSides = []tlsSide{{"ZOO_TLS_CLIENT_", "ssl.", "AUTH"}, {"ZOO_TLS_QUORUM_", "ssl.quorum.", "CLIENT_AUTH"}}

func (s tlsSide) settings() []plainVariable {
	all := []plainVariable{{s.variables + s.auth, s.keys + "clientAuth", "need", false}}
	for _, store := range [][2]string{{"KEYSTORE", "keyStore"}, {"TRUSTSTORE", "trustStore"}} {
		all = append(all, plainVariable{s.variables + store[0] + "_FILE", s.keys + store[1] + ".location", "", true},
			plainVariable{s.variables + store[0] + "_PASSWORD", s.keys + store[1] + ".password", "", true},
			plainVariable{s.variables + store[0] + "_TYPE", s.keys + store[1] + ".type", "", true})
	}
	return all
}

func (c *call) bitnamiTLS(l *lines) {
	for _, side := range tlsSides {
		if c.is(side.variables + "ENABLE") {
			l.add(c, side.settings())
		}
	}
	if c.is("ZOO_TLS_CLIENT_ENABLE") {
		l.add(c, []plainVariable{{"ZOO_TLS_PORT_NUMBER", "secureClientPort", "3181", false}})
	}
	if c.is("ZOO_TLS_QUORUM_ENABLE") {
		l.set("ZOO_TLS_QUORUM_ENABLE", "sslQuorum", "true")
	}
}

// bitnamiLogins adds users with passwords, who are in a file beside the zoo.cfg.
func (c *call) bitnamiLogins(l *lines, conf string) error {
	clients, err := c.bitnamiClientSections()
	if err != nil {
		return err
	}
	servers, err := c.bitnamiQuorumSections()
	if err != nil || clients+servers == "" {
		return err
	}
	file := filepath.Join(conf, "zoo_jaas.conf")
	if err := os.WriteFile(file, []byte(clients+servers), 0o600); err != nil {
		return cannotWrite(conf, "", err)
	}
	c.bitnamiQuorumKeys(l)
	if clients == "" {
		l.set("ZOO_ENABLE_QUORUM_AUTH", jaasKey, file)
		return nil
	}
	l.set("ZOO_ENABLE_AUTH", jaasKey, file)
	l.set("ZOO_ENABLE_AUTH", "authProvider.1", "org.apache.zookeeper.server.auth.SASLAuthenticationProvider")
	c.bitnamiRequireLogin(l)
	return nil
}

func (c *call) bitnamiClientSections() (string, error) {
	server, err := c.usersSection("Server", "ZOO_SERVER_")
	switch {
	case err != nil:
		return "", err
	case !c.is("ZOO_ENABLE_AUTH"):
		return "", c.checkAnonymous()
	case c.is("ZOO_FIPS_MODE"):
		return "", errors.New("ZOO_FIPS_MODE=yes disables DIGEST-MD5, which ZOO_ENABLE_AUTH needs; set ZOO_FIPS_MODE=no")
	case server == "":
		return "", errors.New("ZOO_ENABLE_AUTH=yes needs users: ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS, with commas between")
	}
	return c.loginSection("Client", "ZOO_CLIENT_") + server, nil // zkCli.sh logs in with the first
}

func (c *call) bitnamiQuorumSections() (string, error) {
	if !c.is("ZOO_ENABLE_QUORUM_AUTH") {
		return "", nil
	}
	server, err := c.usersSection("QuorumServer", "ZOO_QUORUM_SERVER_")
	learner := c.loginSection("QuorumLearner", "ZOO_QUORUM_LEARNER_")
	if err == nil && (server == "" || learner == "") {
		err = errors.New("ZOO_ENABLE_QUORUM_AUTH=yes needs ZOO_QUORUM_LEARNER_USER and ZOO_QUORUM_LEARNER_PASSWORD, and ZOO_QUORUM_SERVER_USERS and ZOO_QUORUM_SERVER_PASSWORDS")
	}
	return server + learner, err
}

func (c *call) bitnamiQuorumKeys(l *lines) {
	if c.is("ZOO_ENABLE_QUORUM_AUTH") {
		for _, key := range []string{"enableSasl", "learnerRequireSasl", "serverRequireSasl"} {
			l.set("ZOO_ENABLE_QUORUM_AUTH", "quorum.auth."+key, "true")
		}
	}
}

const digestModule = " {\n    org.apache.zookeeper.server.auth.DigestLoginModule required"

// loginSection is a JAAS section with the variables USER and PASSWORD after a prefix; "" without a user.
func (c *call) loginSection(name, prefix string) string {
	user := c.getenv(prefix + "USER")
	if user == "" {
		return ""
	}
	return fmt.Sprintf("%s%s\n    username=%s\n    password=%s;\n};\n", name, digestModule, jaasQuoted(user), jaasQuoted(c.getenv(prefix+"PASSWORD")))
}

// usersSection is the same with the lists USERS and PASSWORDS.
func (c *call) usersSection(name, prefix string) (string, error) {
	users, passwords := list(c.getenv(prefix+"USERS")), list(c.getenv(prefix+"PASSWORDS"))
	if len(users) != len(passwords) {
		return "", fmt.Errorf("%sUSERS has %d names and %[1]sPASSWORDS %[3]d passwords; give each user one", prefix, len(users), len(passwords))
	}
	if len(users) == 0 {
		return "", nil
	}
	text := name + digestModule
	for i, user := range users {
		text += fmt.Sprintf("\n    user_%s=%s", user, jaasQuoted(passwords[i]))
	}
	return text + ";\n};\n", nil
}

// isForCurrentBitnami says whether the variables were written for one of Bitnami's recent images, which are stricter than
// the older ones with the same ZOO_ENABLE_AUTH and ZOO_TLS_CLIENT_ENABLE. They do not start without one of these two.
func (c *call) isForCurrentBitnami() bool {
	return c.getenv("ZOO_FIPS_MODE") != "" || c.getenv("ALLOW_EMPTY_PASSWORD") != ""
}

// bitnamiRequireLogin refuses anonymous clients where Bitnami's image would. Its older ones leave that to the ACLs.
func (c *call) bitnamiRequireLogin(l *lines) {
	if c.isForCurrentBitnami() {
		l.set("ZOO_ENABLE_AUTH", "sessionRequireClientSASLAuth", "true")
	}
}

// anonymousConsent are the variables that allow a server without users.
var anonymousConsent = []string{"ALLOW_ANONYMOUS_LOGIN", "ALLOW_EMPTY_PASSWORD"}

// forbidsAnonymous is the variable that forbids a server without users; "" if none does.
func (c *call) forbidsAnonymous() string {
	i := slices.IndexFunc(anonymousConsent, c.isNo)
	if i < 0 || slices.ContainsFunc(anonymousConsent, c.is) {
		return ""
	}
	return anonymousConsent[i]
}

// checkAnonymous refuses a server without users only if a variable forbids one: some of Bitnami's images need no consent.
func (c *call) checkAnonymous() error {
	const remedy = "set ZOO_ENABLE_AUTH=yes with ZOO_SERVER_USERS and ZOO_SERVER_PASSWORDS"
	if slices.ContainsFunc(anonymousConsent, c.is) {
		return nil
	}
	if name := c.forbidsAnonymous(); name != "" {
		return fmt.Errorf("authentication is disabled; allow that with %s=yes, or %s", name, remedy)
	}
	c.say("clients do not have to authenticate; to require that, %s", remedy)
	return nil
}

// jaasQuoted is a string of a JAAS file.
func jaasQuoted(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"`
}

// prefixed are the names of variables that begin alike, sorted.
func (c *call) prefixed(prefix string) []string {
	var all []string
	for _, v := range c.environ() {
		if name, _, _ := strings.Cut(v, "="); strings.HasPrefix(name, prefix) && name != prefix {
			all = append(all, name)
		}
	}
	slices.Sort(all)
	return all
}

const (
	// closeTreeTries is how often a new ensemble is asked for; it is there once all of its servers are.
	closeTreeTries = 600
	closeTreePause = time.Second
)

// closeTree gives a new tree to the users of ZOO_SERVER_USERS, as Bitnami's image does at its first start: the root and what is
// below /zookeeper. Server 1 does it. What has an ACL that somebody has set stays as it is.
func (c *call) closeTree(cfg string) {
	users, passwords := list(c.getenv("ZOO_SERVER_USERS")), list(c.getenv("ZOO_SERVER_PASSWORDS"))
	if !c.is("ZOO_ENABLE_AUTH") {
		return
	}
	loaded, err := config.LoadWith(cfg, c.getenv)
	if err != nil || loaded.ZooCfg.MyID != 1 || loaded.Clients.Plain.Port == 0 {
		return
	}
	var acl []zk.ACL
	for _, user := range users {
		acl = append(acl, zk.ACL{Perms: zk.PermAll, ID: zk.ID{Scheme: "sasl", ID: user}})
	}
	options := client.Options{ConnectRounds: 1}
	if loaded.Auth.Enforced() != nil && len(users) > 0 && len(passwords) > 0 {
		options.SASL = &client.SASL{Mechanism: "DIGEST-MD5", User: users[0], Password: passwords[0]}
	}
	for range closeTreeTries {
		err = setFirstACL(own(c.clientHost(loaded), loaded.Clients.Plain.Port), options, acl)
		if err == nil {
			return
		}
		time.Sleep(closeTreePause)
	}
	c.say("the root znode still has an open ACL: %v; restrict it with: zkCli.sh setAcl / sasl:USER:cdrwa", err)
}

// setFirstACL sets the ACL of the nodes that there always are, where nobody has set one.
func setFirstACL(server string, options client.Options, acl []zk.ACL) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute) // for four writes to a disk that may be slow
	defer cancel()
	c, err := client.Connect(ctx, server, options)
	if err != nil {
		return err
	}
	defer c.Close()
	for _, path := range []string{"/zookeeper/quota", "/zookeeper", zk.Root} {
		_, stat, err := c.ACL(ctx, path)
		if err == nil && stat.Aversion == 0 {
			_, err = c.SetACL(ctx, path, acl, 0)
		}
		if err != nil && !errors.Is(err, zk.ErrNoAuth) && !errors.Is(err, zk.ErrNoNode) && !errors.Is(err, zk.ErrBadVersion) {
			return err
		}
	}
	return nil
}

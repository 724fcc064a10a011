package zkcli

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/sasl"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/keystore"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/textfile"
)

// zkLogin is how ZooKeeper's shell connects: it has no flags for that, but system properties.
type zkLogin struct {
	tls  *tls.Config
	sasl *client.SASL
}

// saslSection is the section of a JAAS file that clients log in by.
const saslSection = "Client"

// findZKLogin looks for properties in the variables from which zkCli.sh takes flags for Java, in a file of them, and in
// java.env beside the server's zoo.cfg, as that script does.
func findZKLogin(getenv func(string) string, file string) (login zkLogin, err error) {
	flags := getenv("CLIENT_JVMFLAGS") + " " + getenv("JVMFLAGS")
	if file != "" {
		text, err := textfile.Read(file, sasl.MaxFileBytes)
		if err != nil {
			return login, cliutil.Usagef("-client-configuration %s: %w", file, err)
		}
		for line := range strings.Lines(text) {
			if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
				flags += " -D" + line
			}
		}
	}
	own := func(name string) string {
		switch name {
		case "JVMFLAGS":
			return flags
		case "HOME", "USER": // for ${user.home} and ${user.name}
			return getenv(name)
		}
		return ""
	}
	properties, err := config.LoadWith("", own)
	if err != nil {
		return login, cliutil.UsageError{Err: err}
	}
	if strings.Contains(flags, "-Dzookeeper.client.secure=true") {
		o := properties.TLS.Client
		o.DialOnly, o.KeyStores, o.Log = true, keystore.Reader{}, slog.New(slog.DiscardHandler)
		o.Key.Setting, o.Trust.Setting = "zookeeper.ssl.keyStore.location", "zookeeper.ssl.trustStore.location"
		source, err := certs.Open(o)
		if err != nil {
			return login, cliutil.UsageError{Err: err}
		}
		login.tls = source.ClientConfig()
	}
	if properties.Auth.JAASFile == "" {
		properties = serversConfig(getenv)
	}
	if jaas := properties.Auth.JAASFile; jaas != "" {
		login.sasl, err = jaasClient(jaas, properties.System)
	}
	return login, err
}

// serversConfig is the configuration of this machine's server; it is empty if there is none.
func serversConfig(getenv func(string) string) *config.Config {
	if dir := getenv("ZOOCFGDIR"); dir != "" {
		if c, err := config.LoadWith(filepath.Join(dir, "zoo.cfg"), getenv); err == nil { // the server reports a mistake
			return c
		}
	}
	return &config.Config{}
}

// jaasClient is the login of a JAAS file's section for clients; nil if it has none, or one for Kerberos.
func jaasClient(file string, properties map[string]string) (*client.SASL, error) {
	text, err := textfile.Read(file, sasl.MaxFileBytes)
	if os.IsPermission(err) { // the server's, which this user need not read
		return nil, nil
	}
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	sections, err := sasl.ParseJAAS(text)
	if err != nil {
		return nil, cliutil.UsageError{Err: fmt.Errorf("%s: %w", file, err)}
	}
	for _, l := range sections[saslSection] {
		if !l.IsKrb5() && l.Option("username") != "" {
			if err := l.Expand(properties); err != nil {
				return nil, cliutil.UsageError{Err: fmt.Errorf("%s: %w", file, err)}
			}
			return &client.SASL{Mechanism: "DIGEST-MD5", User: l.Option("username"), Password: l.Option("password")}, nil
		}
	}
	return nil, nil
}

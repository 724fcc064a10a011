package entrypoint

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/coord/config"
)

// startImage does what an image does up to the server's start, and describes the access that the server would allow.
func (c *called) startImage(t *testing.T, image string) string {
	t.Helper()
	file := c.dir + "/conf/zoo.cfg"
	getenv := c.getenv // the server is another process, which knows nothing of NAME_FILE
	if err := c.configure(image); err != nil {
		return "refused: " + err.Error()
	}
	c.getenv = getenv
	if image == "confluent" {
		file = c.dir + confluentConf + "/" + confluentFile
		c.confluentLaunch()
	} else {
		c.args = []string{"start-foreground", file}
		c.zkServer()
	}
	if c.served == nil {
		log := strings.Split(strings.TrimSpace(c.errs.String()), "\n")
		return "refused: " + strings.TrimPrefix(log[len(log)-1], "entry: ")
	}
	f, err := config.LoadWith(file, getenv)
	if err != nil {
		return "refused: " + err.Error()
	}
	return fmt.Sprintf("flags=%v client=%s; admin=%s; words=%v login=%t fips=%t",
		c.served[3:], f.Clients.Plain.Host, f.Admin.HTTP.Host, f.Operator.FourLetterWords, f.Auth.RequireSASL, f.Auth.FIPS)
}

// TestRestrictions: a variable that restricts access takes effect or stops the start, and a harmless one does neither.
func TestRestrictions(t *testing.T) {
	const (
		starts     = "flags=[]"
		users      = "ZOO_ENABLE_AUTH=yes|ZOO_SERVER_USERS=app|ZOO_SERVER_PASSWORDS=sesame"
		tls        = "secureClientPort=2281\nssl.keyStore.location=/k\n"
		confluent3 = "ZOOKEEPER_SERVER_ID=1|ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888;c:2888:3888|"
		twoStages  = "server.1=a:2888:3888\nserver.2=b:2888:3888\nquorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\n"
		all        = "official bitnami confluent"
	)
	refused := func(variable string) string { return "refused: " + variable + " restricts access" }
	for _, tt := range []struct{ images, variables, mounted, file, want string }{
		// Listeners.
		{images: all, variables: "ZOO_ENABLE_ADMIN_SERVER=yes|ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1", want: "[--admin-address 127.0.0.1]"},
		{images: all, variables: "ZOO_ENABLE_ADMIN_SERVER=yes|ZOO_ADMIN_SERVER_ADDRESS_FILE=DIR/file", file: "::1\n", want: "[--admin-address ::1]"},
		{images: all, variables: "ZOO_ENABLE_ADMIN_SERVER=yes|ZOO_ADMIN_SERVER_ADDRESS=0.0.0.0", want: "flags=[] client=; admin=;"},
		{images: "bitnami", variables: "ZOO_ENABLE_ADMIN_SERVER=yes|ZOO_FIPS_MODE=no", want: "flags=[] client=; admin=127.0.0.1;"},
		{images: "bitnami", variables: "ZOO_ADMIN_SERVER_ADDRESS=192.0.2.1", want: "flags=[] client=; admin=127.0.0.1;"},
		{images: "bitnami", variables: "ZOO_ADMIN_SERVER_ADDRESS=127.0.0.1", mounted: "admin.serverAddress=0.0.0.0", want: "[--admin-address 127.0.0.1]"},
		{images: "bitnami", variables: "ZOO_ENABLE_ADMIN_SERVER_FILE=DIR/file", file: "off", mounted: "#", want: "[--admin-port 0]"},
		{images: "official", variables: "ZOO_ADMIN_SERVER_ADDRESS=192.0.2.1|ZOOKEEPER_ADMIN_SERVER_ADDRESS=192.0.2.2", want: refused("ZOOKEEPER_ADMIN_SERVER_ADDRESS")},
		{images: all, variables: "ZOOKEEPER_ADMIN_ENABLE_SERVER=false", want: "[--admin-port 0]"},
		{images: "official", variables: `ZOO_ADMINSERVER_ENABLED="false"`, want: "is neither true nor false"},
		{images: "official", variables: `ZOO_ADMINSERVER_ENABLED="false"`, mounted: "#", want: "would leave the admin port open"},
		{images: all, variables: "JVMFLAGS=-Dzookeeper.admin.enableServer=false", want: "[--admin-port 0]"},
		{images: all, variables: "KAFKA_OPTS=-Dzookeeper.clientPortAddress=127.0.0.1", want: "[--client-address 127.0.0.1]"},
		{images: "official confluent", variables: "ZOO_CFG_clientPortAddress=127.0.0.1", want: "[--client-address 127.0.0.1]"},
		{images: "official", variables: "ZOO_CFG_EXTRA=clientPortAddress=127.0.0.1", mounted: "#", want: "[--client-address 127.0.0.1]"},
		{images: "official", variables: "ZOO_CFG_EXTRA=metricsProvider.httpHost=::1", mounted: "metricsProvider.httpPort=7000", want: refused("ZOO_CFG_EXTRA")},
		{images: "confluent", variables: "ZOOKEEPER_SECURE_CLIENT_PORT=2281|ZOOKEEPER_SECURE_CLIENT_PORT_ADDRESS=::1", want: refused("ZOOKEEPER_SECURE_CLIENT_PORT_ADDRESS")},

		// Four-letter words.
		{images: "official confluent", variables: "ZOOKEEPER_4LW_COMMANDS_WHITELIST=ruok, stat", want: "words=[ruok stat]"},
		{images: all, variables: "ZOO_4LW_COMMANDS_WHITELIST=ruok", want: "words=[ruok]"},
		{images: "official bitnami", variables: "ZOO_4LW_COMMANDS_WHITELIST=ruok", mounted: "#", want: "words=[ruok]"},
		{images: "official bitnami", variables: "ZOO_4LW_COMMANDS_WHITELIST=ruok", mounted: "4lw.commands.whitelist=*", want: refused("ZOO_4LW_COMMANDS_WHITELIST")},
		{images: "bitnami", variables: "ZOO_4LW_COMMANDS_WHITELIST=ruok,mntr", mounted: "4lw.commands.whitelist=srvr,ruok", want: "words=[srvr ruok]"},
		{images: "bitnami", variables: "ZOO_4LW_COMMANDS_WHITELIST=ruok|ZOO_CFG_4lw_commands_whitelist=*", want: "words=[*]"},
		{images: "official", variables: "KAFKA_OPTS=-Dzookeeper.4lw.commands.whitelist=*", want: "words=[]"},

		// TLS.
		{images: "official confluent", variables: "ZOO_TLS_CLIENT_ENABLE=true", want: refused("ZOO_TLS_CLIENT_ENABLE")},
		{images: "bitnami", variables: "ZOO_TLS_CLIENT_ENABLE=true", mounted: "#", want: refused("ZOO_TLS_CLIENT_ENABLE")},
		{images: "bitnami", variables: "ZOO_TLS_CLIENT_ENABLE=true", mounted: tls, want: starts},
		{images: "bitnami", variables: "ZOO_TLS_CLIENT_ENABLE=true", mounted: tls + "ssl.clientAuth=want", want: refused("ZOO_TLS_CLIENT_AUTH")},
		{images: "bitnami", variables: "ZOO_TLS_CLIENT_ENABLE=true", want: "client=;"},
		{images: "bitnami", variables: "ZOO_TLS_CLIENT_ENABLE=true|ALLOW_EMPTY_PASSWORD=yes", want: "client=127.0.0.1;"},
		{images: "official bitnami", variables: "ZOOKEEPER_SECURE_CLIENT_PORT=2281", want: refused("ZOOKEEPER_SECURE_CLIENT_PORT")},
		{images: "official", variables: "ZOO_SERVERS=" + three + "|ZOO_TLS_QUORUM_ENABLE=true", want: refused("ZOO_TLS_QUORUM_ENABLE")},
		{images: "official", variables: "ZOO_SERVERS=" + three + "|JVMFLAGS=-Dzookeeper.sslQuorum=true", want: refused("-Dzookeeper.sslQuorum")},
		{images: "official", variables: "ZOOKEEPER_SSL_ENABLED_PROTOCOLS=TLSv1.3", mounted: tls, want: refused("ZOOKEEPER_SSL_ENABLED_PROTOCOLS")},
		{images: "official", variables: "ZOOKEEPER_SSL_CIPHER_SUITES=TLS_AES_256_GCM_SHA384", mounted: tls, want: refused("ZOOKEEPER_SSL_CIPHER_SUITES")},
		{images: "official", variables: "ZOOKEEPER_SSL_TRUSTSTORE_LOCATION=/t", mounted: tls, want: refused("ZOOKEEPER_SSL_TRUSTSTORE_LOCATION")},
		{images: "confluent", variables: "ZOOKEEPER_SECURE_CLIENT_PORT=2281|ZOOKEEPER_SSL_OCSP=true", want: refused("ZOOKEEPER_SSL_OCSP")},
		{images: "confluent", variables: "ZOOKEEPER_SECURE_CLIENT_PORT=2281|ZOOKEEPER_SSL_ENABLED_PROTOCOLS=TLSv1.3|ZOOKEEPER_SSL_TRUSTSTORE_LOCATION=/t|" +
			"ZOOKEEPER_SSL_CIPHER_SUITES=TLS_AES_256_GCM_SHA384|ZOOKEEPER_SSL_CLIENT_AUTH=need", want: starts},

		// Authentication and ACLs.
		{images: "bitnami", variables: users, want: "login=false"},
		{images: "bitnami", variables: users + "|ZOO_FIPS_MODE=no", want: "login=true"},
		{images: "bitnami", variables: users + "|ZOO_FIPS_MODE=no|ZOO_CFG_sessionRequireClientSASLAuth=false", want: "login=false"},
		{images: "bitnami", variables: users + "|ZOO_FIPS_MODE=yes", want: "refused: ZOO_FIPS_MODE=yes disables DIGEST-MD5"},
		{images: "bitnami", variables: "ZOO_FIPS_MODE=yes", want: "fips=true"},
		{images: "official bitnami", variables: users, mounted: "#", want: refused("ZOO_ENABLE_AUTH")},
		{images: "bitnami", variables: users + "|JVMFLAGS=-Djava.security.auth.login.config=/jaas", mounted: "#", want: starts},
		{images: "official confluent", variables: "ALLOW_ANONYMOUS_LOGIN=no", want: refused("ALLOW_ANONYMOUS_LOGIN")},
		{images: "official", variables: "ZOO_SERVERS=" + three + "|ZOO_ENABLE_QUORUM_AUTH=yes", want: refused("ZOO_ENABLE_QUORUM_AUTH")},
		{images: "bitnami", variables: "ZOO_ENABLE_QUORUM_AUTH=yes", mounted: twoStages, want: refused("ZOO_ENABLE_QUORUM_AUTH")},
		{images: "bitnami", variables: "ZOO_ENABLE_QUORUM_AUTH=yes", mounted: twoStages + "quorum.auth.serverRequireSasl=true", want: starts},
		{images: "confluent", variables: confluent3 + "ZOOKEEPER_QUORUM_AUTH_ENABLE_SASL=true", want: refused("ZOOKEEPER_QUORUM_AUTH_ENABLE_SASL")},
		{images: "confluent", variables: "ZOOKEEPER_SESSION_REQUIRE_CLIENT_SASL_AUTH=true", want: refused("ZOOKEEPER_SESSION_REQUIRE_CLIENT_SASL_AUTH")},
		{images: all, variables: "JVMFLAGS_FILE=DIR/file", file: "-Dzookeeper.sessionRequireClientSASLAuth=true", want: "login=true"},
		{images: all, variables: "JVMFLAGS_FILE=DIR/none", want: "refused: JVMFLAGS_FILE: "},
		{images: "confluent", variables: "KAFKA_JMX_OPTS=-Dzookeeper.sessionRequireClientSASLAuth=true", want: "login=true"},
		{images: "official bitnami", variables: "KAFKA_OPTS=-Dzookeeper.enforce.auth.enabled=true", want: refused("-Dzookeeper.enforce.auth.enabled")},
		{images: "official", variables: "ZOOKEEPER_SKIP_ACL=no", mounted: "skipACL=yes", want: refused("ZOOKEEPER_SKIP_ACL")},
		{images: "official confluent", variables: "ZOO_CFG_admin_forceHttps=true", want: refused("ZOO_CFG_admin_forceHttps")},

		// Harmless.
		{images: all, variables: "ZOO_TLS_CLIENT_ENABLE=false|ZOO_TLS_CLIENT_AUTH=need|ZOO_ENABLE_QUORUM_AUTH=no|ALLOW_ANONYMOUS_LOGIN=yes|ZOO_FIPS_MODE=yes", want: starts},
		{images: all, variables: "ZOOKEEPER_SKIP_ACL=no|ZOOKEEPER_SSL_CLIENT_AUTH=need|ZOOKEEPER_QUORUM_AUTH_ENABLE_SASL=true", want: starts},
		{images: all, variables: "KAFKA_OPTS=-Djava.security.auth.login.config=/jaas -Dzookeeper.ssl.trustStore.location=/t", want: starts},
		{images: all, variables: "JVMFLAGS=-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.enabled=false", want: starts},
		{images: "official bitnami", variables: "ZOOKEEPER_SECURE_CLIENT_PORT=tcp://192.0.2.1:2281", want: starts},
	} {
		for image := range strings.FieldsSeq(tt.images) {
			c := imageCall(t, tt.variables)
			c.write(t, "file", tt.file)
			if tt.mounted != "" {
				c.write(t, "conf/zoo.cfg", "dataDir="+c.dir+"/data\n"+tt.mounted+"\n")
			}
			if got := c.startImage(t, image); !strings.Contains(got, tt.want) {
				t.Errorf("%s with %s and the file %q:\n got %s\nwant %s", image, tt.variables, tt.mounted, got, tt.want)
			}
		}
	}
}

// TestRestrictionsOfServeCommand: they also hold if the container's command is gopherwood serve.
func TestRestrictionsOfServeCommand(t *testing.T) {
	for _, tt := range []struct{ variables, flags, want string }{
		{"ZOO_ADMIN_SERVER_ADDRESS=::1", "--id 1", "gopherwood serve --admin-address ::1 --id 1"},
		{"ZOO_TLS_CLIENT_ENABLE=true", "", ""},
		{"ZOO_TLS_CLIENT_ENABLE=true", "--config DIR/tls.cfg", "gopherwood serve --config DIR/tls.cfg"},
		{"ZOO_TLS_CLIENT_ENABLE=true", "--config=DIR/tls.cfg", "gopherwood serve --config=DIR/tls.cfg"},
	} {
		c := imageCall(t, tt.variables)
		c.write(t, "tls.cfg", "dataDir="+c.dir+"/data\nsecureClientPort=2281\n")
		c.args = strings.Fields("gopherwood serve " + strings.ReplaceAll(tt.flags, "DIR", c.dir))
		c.bitnami()
		if got := strings.ReplaceAll(strings.Join(c.executed, " "), c.dir, "DIR"); got != tt.want {
			t.Errorf("%s: became %q, want %q: %s", tt.variables, got, tt.want, &c.errs)
		}
	}
}

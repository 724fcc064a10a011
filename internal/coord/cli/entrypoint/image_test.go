package entrypoint

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// called is a call with variables, and what came of it.
type called struct {
	call
	dir      string // stands for / in variables and results
	out      bytes.Buffer
	errs     bytes.Buffer
	executed []string // what the process became
	served   []string // arguments of gopherwood
}

// newCall makes one whose folders are in a directory of the test's own.
func newCall(t *testing.T, name string, env map[string]string, args ...string) *called {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir()) // mount tables have resolved paths
	if err != nil {
		t.Fatal(err)
	}
	c := &called{dir: dir}
	env = maps.Clone(env)
	if env == nil {
		env = map[string]string{}
	}
	for variable, folder := range map[string]string{"ZOO_CONF_DIR": "conf", "ZOO_DATA_DIR": "data", "ZOO_DATA_LOG_DIR": "datalog", "ZOO_LOG_DIR": "logs"} {
		env[variable] = filepath.Join(c.dir, folder)
		if err := os.Mkdir(env[variable], 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for variable, value := range env {
		env[variable] = strings.ReplaceAll(value, "DIR/", c.dir+"/")
	}
	c.call = call{
		name: name, args: args, in: strings.NewReader(""), out: &c.out, errs: &c.errs,
		getenv: func(name string) string { return env[name] },
		setenv: func(name, value string) { env[name] = value },
		root:   c.dir, readOnly: func(string) bool { return false },
		environ: func() (all []string) {
			for k, v := range env {
				all = append(all, k+"="+v)
			}
			return all
		},
		gopherwood: func(args []string) int { c.served = args; return 0 },
		exec:       func(args []string) error { c.executed = args; return errors.New("executed") },
	}
	return c
}

// file is what a file holds, with DIR for the test's directory; "" if it isn't there.
func (c *called) file(name string) string {
	text, err := os.ReadFile(filepath.Join(c.dir, name))
	if err != nil {
		return ""
	}
	return strings.ReplaceAll(string(text), c.dir, "DIR")
}

func (c *called) write(t *testing.T, name, text string) {
	t.Helper()
	file := filepath.Join(c.dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

const three = "server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181"

func TestOfficialFiles(t *testing.T) {
	const standard = "dataDir=DIR/data\ntickTime=2000\nmaxClientCnxns=60\nstandaloneEnabled=true\nadmin.enableServer=true\n"
	for name, tt := range map[string]struct {
		env, files map[string]string
		cfg, myid  string
		err        string
		says       string
	}{
		"nothing said": {cfg: standard + "server.1=localhost:2888:3888;2181\n", myid: "1\n"},
		"one of three": {
			env:  map[string]string{"ZOO_MY_ID": "2", "ZOO_SERVERS": three, "ZOO_INIT_LIMIT": "5", "ZOO_SYNC_LIMIT": "9"},
			cfg:  strings.Replace(standard, "maxClient", "syncLimit=9\nmaxClient", 1) + strings.ReplaceAll(three, " ", "\n") + "\n",
			myid: "2\n",
		},
		"more settings": {
			env:  map[string]string{"ZOO_CFG_EXTRA": "admin.serverPort=8081 tickTime=500", "ZOO_4LW_COMMANDS_WHITELIST": "ruok, srvr"},
			cfg:  strings.Replace(standard, "2000", "500", 1) + "4lw.commands.whitelist=ruok, srvr\nserver.1=localhost:2888:3888;2181\nadmin.serverPort=8081\n",
			myid: "1\n",
		},
		"files that are there win": {
			env: map[string]string{"ZOO_MY_ID": "3", "ZOO_TICK_TIME": "never"}, files: map[string]string{"conf/zoo.cfg": "dataDir=/x", "data/myid": "2"},
			cfg: "dataDir=/x", myid: "2", says: "DIR/data/myid says that this is server 2, and ZOO_MY_ID=3; the file takes precedence",
		},
		"a ZooKeeper's log": {
			files: map[string]string{"datalog/version-2/log.1": ""},
			cfg:   strings.Replace(standard, "tick", "dataLogDir=DIR/datalog\ntick", 1) + "server.1=localhost:2888:3888;2181\n", myid: "1\n",
		},
		"no number":   {env: map[string]string{"ZOO_MY_ID": "one"}, err: "ZOO_MY_ID=one is not a server ID; give one from 0 to 65534"},
		"no tick":     {env: map[string]string{"ZOO_TICK_TIME": "2s"}, err: "ZOO_TICK_TIME: tickTime=2s is not a number in milliseconds, such as 2000"},
		"not there":   {env: map[string]string{"ZOO_MY_ID": "4", "ZOO_SERVERS": three}, err: "this is server 4, and ZOO_SERVERS has only 1, 2, 3; correct it, or the server ID"},
		"Bitnami's":   {env: map[string]string{"ZOO_SERVERS": "zoo1:2888:3888,zoo2:2888:3888"}, err: `ZOO_SERVERS: "zoo1:2888:3888,zoo2:2888:3888" is not a server; the form is server.1=host:2888:3888;2181`},
		"a bad port":  {env: map[string]string{"ZOO_SERVERS": "server.1=zoo1:two:3888"}, err: "ZOO_SERVERS: server.1=zoo1:two:3888"},
		"half extra":  {env: map[string]string{"ZOO_CFG_EXTRA": "quorumListenOnAllIPs"}, err: `ZOO_CFG_EXTRA: "quorumListenOnAllIPs" is not a setting; the form is key=value`},
		"a service's": {env: map[string]string{"ZOOKEEPER_CLIENT_PORT": "tcp://10.0.0.1:2181"}, cfg: standard + "server.1=localhost:2888:3888;2181\n", myid: "1\n"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCall(t, "docker-entrypoint.sh", tt.env)
			for file, text := range tt.files {
				c.write(t, file, text)
			}
			err := c.officialFiles(filepath.Join(c.dir, "conf"), filepath.Join(c.dir, "data"), filepath.Join(c.dir, "datalog"))
			check(t, c, err, tt.err, tt.cfg, tt.myid)
			if got := strings.ReplaceAll(c.errs.String(), c.dir, "DIR"); !strings.Contains(got, tt.says) || tt.says == "" && got != "" {
				t.Errorf("says %q, want %q", got, tt.says)
			}
		})
	}
}

// check compares what an entry point has made.
func check(t *testing.T, c *called, err error, wantErr, cfg, myid string) {
	t.Helper()
	if (err != nil) != (wantErr != "") || err != nil && !strings.HasPrefix(err.Error(), wantErr) {
		t.Errorf("error %v, want %q", err, wantErr)
	}
	if got := c.file("conf/zoo.cfg"); got != cfg {
		t.Errorf("zoo.cfg:\n%s\nwant:\n%s", got, cfg)
	}
	if got := c.file("data/myid"); got != myid {
		t.Errorf("myid %q, want %q", got, myid)
	}
	if left := c.file("conf/zoo.cfg.new"); left != "" {
		t.Error("a draft is left")
	}
}

func TestBitnamiFiles(t *testing.T) {
	const (
		standard = "dataDir=DIR/data\ntickTime=2000\nclientPort=2181\nmaxCnxns=0\nmaxClientCnxns=60\nmaxSessionTimeout=40000\n4lw.commands.whitelist=srvr, mntr\n" +
			"admin.serverPort=8080\nreconfigEnabled=false\nquorumListenOnAllIPs=false\nelectionPortBindRetry=0\nadmin.serverAddress=127.0.0.1\n"
		sasl = "authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider\n"

		module     = " {\n    org.apache.zookeeper.server.auth.DigestLoginModule required\n    "
		quorumKeys = "quorum.auth.enableSasl=true\nquorum.auth.learnerRequireSasl=true\nquorum.auth.serverRequireSasl=true\njava.security.auth.login.config=DIR/conf/zoo_jaas.conf\n"
		quorumJAAS = "QuorumServer" + module + "user_a=\"one\"\n    user_b=\"two\";\n};\nQuorumLearner" + module + "username=\"a\"\n    password=\"one\";\n};\n"
	)
	quorum := func(changes map[string]string) map[string]string {
		env := map[string]string{"ZOO_ENABLE_QUORUM_AUTH": "yes", "ZOO_QUORUM_LEARNER_USER": "a", "ZOO_QUORUM_LEARNER_PASSWORD": "one",
			"ZOO_QUORUM_SERVER_USERS": "a,b", "ZOO_QUORUM_SERVER_PASSWORDS": "one,two"}
		maps.Copy(env, changes)
		return env
	}
	open := func(env map[string]string) map[string]string { env["ALLOW_ANONYMOUS_LOGIN"] = "yes"; return env }
	for name, tt := range map[string]struct {
		env, files           map[string]string
		cfg, myid, jaas, err string
	}{
		"open to all":     {env: open(map[string]string{}), cfg: standard, myid: "1\n"},
		"open by default": {cfg: standard, myid: "1\n"},
		"no password":     {env: map[string]string{"ALLOW_ANONYMOUS_LOGIN": "no", "ALLOW_EMPTY_PASSWORD": "yes"}, cfg: standard, myid: "1\n"},
		"open by mistake": {env: map[string]string{"ALLOW_ANONYMOUS_LOGIN": "no"}, err: "authentication is disabled; allow that with ALLOW_ANONYMOUS_LOGIN=yes, or"},
		"as the chart has it": {
			env: open(map[string]string{"ZOO_SERVER_ID": "2", "ZOO_SERVERS": "zk-0.zk:2888:3888::1 zk-1.zk:2888:3888::2 ", "ZOO_INIT_LIMIT": "10", "ZOO_SNAPCOUNT": "100000", "ZOO_DATA_LOG_DIR": ""}),
			cfg: standard + "server.1=zk-0.zk:2888:3888;2181\nserver.2=zk-1.zk:2888:3888;2181\n", myid: "2\n",
		},
		"in order": {
			env: open(map[string]string{"ZOO_SERVERS": "a:2888:3888,b:2888:3888:observer", "ZOO_PORT_NUMBER": "2182"}),
			cfg: strings.Replace(standard, "2181", "2182", 1) + "server.1=a:2888:3888;2182\nserver.2=b:2888:3888:observer;2182\n", myid: "1\n",
		},
		"one that others may join": {
			env: open(map[string]string{"ZOO_SERVERS": "a:2888:3888::1"}), cfg: standard + "server.1=a:2888:3888;2181\nstandaloneEnabled=false\n", myid: "1\n",
		},
		"keys": {
			env: open(map[string]string{"ZOO_CFG_admin_serverPort": "8081", "ZOO_CFG_enforceQuota": "true", "ZOO_ENABLE_ADMIN_SERVER": "yes"}),
			cfg: strings.Replace(strings.Replace(standard, "8080", "8081", 1), "admin.serverAddress=127.0.0.1\n", "", 1) + "enforceQuota=true\n", myid: "1\n",
		},
		"metrics": {
			env: open(map[string]string{"ZOO_ENABLE_PROMETHEUS_METRICS": "yes", "ZOO_PROMETHEUS_METRICS_PORT_NUMBER": "9141"}),
			cfg: standard + "metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\nmetricsProvider.httpPort=9141\n", myid: "1\n",
		},
		"TLS, with a password in a file": {
			env:   open(map[string]string{"ZOO_TLS_CLIENT_ENABLE": "true", "ZOO_TLS_CLIENT_AUTH": "none", "ZOO_TLS_CLIENT_KEYSTORE_FILE": "/k.jks", "ZOO_TLS_CLIENT_KEYSTORE_PASSWORD_FILE": "DIR/password"}),
			files: map[string]string{"password": "a\\b\n"},
			cfg:   standard + "ssl.clientAuth=none\nssl.keyStore.location=/k.jks\nssl.keyStore.password=a\\\\b\nsecureClientPort=3181\n", myid: "1\n",
		},
		"users": {
			env: map[string]string{"ZOO_ENABLE_AUTH": "yes", "ZOO_SERVER_USERS": "bob,eve", "ZOO_SERVER_PASSWORDS": `one,t"o`, "ZOO_CLIENT_USER": "bob", "ZOO_CLIENT_PASSWORD": "one"},
			cfg: standard + "java.security.auth.login.config=DIR/conf/zoo_jaas.conf\n" + sasl, myid: "1\n",
			jaas: "Client {\n    org.apache.zookeeper.server.auth.DigestLoginModule required\n    username=\"bob\"\n    password=\"one\";\n};\n" +
				"Server {\n    org.apache.zookeeper.server.auth.DigestLoginModule required\n    user_bob=\"one\"\n    user_eve=\"t\\\"o\";\n};\n",
		},
		"too few passwords":        {env: map[string]string{"ZOO_ENABLE_AUTH": "yes", "ZOO_SERVER_USERS": "bob,eve", "ZOO_SERVER_PASSWORDS": "x"}, err: "ZOO_SERVER_USERS has 2 names and ZOO_SERVER_PASSWORDS 1 passwords"},
		"nobody":                   {env: map[string]string{"ZOO_ENABLE_AUTH": "yes"}, err: "ZOO_ENABLE_AUTH=yes needs users"},
		"passwords among servers":  {env: open(map[string]string{"ZOO_ENABLE_QUORUM_AUTH": "yes"}), err: "ZOO_ENABLE_QUORUM_AUTH=yes needs ZOO_QUORUM_LEARNER_USER"},
		"too few quorum passwords": {env: quorum(map[string]string{"ZOO_QUORUM_SERVER_PASSWORDS": "x"}), err: "ZOO_QUORUM_SERVER_USERS has 2 names and ZOO_QUORUM_SERVER_PASSWORDS 1 passwords"},
		"quorum users, disabled":   {env: quorum(map[string]string{"ZOO_ENABLE_QUORUM_AUTH": "no"}), cfg: standard, myid: "1\n"},
		"quorum users": {
			env:   quorum(map[string]string{"ZOO_QUORUM_LEARNER_PASSWORD": "", "ZOO_QUORUM_LEARNER_PASSWORD_FILE": "DIR/password"}),
			files: map[string]string{"password": "one\n"}, cfg: standard + quorumKeys, myid: "1\n", jaas: quorumJAAS,
		},
		"quorum users and clients": {
			env: quorum(map[string]string{"ZOO_ENABLE_AUTH": "yes", "ZOO_SERVER_USERS": "bob", "ZOO_SERVER_PASSWORDS": "x"}),
			cfg: standard + quorumKeys + sasl, myid: "1\n", jaas: "Server" + module + "user_bob=\"x\";\n};\n" + quorumJAAS,
		},
		"no such file":  {env: open(map[string]string{"ZOO_SERVER_ID_FILE": "/none"}), err: "ZOO_SERVER_ID_FILE: /none can't be read"},
		"its servers":   {env: open(map[string]string{"ZOO_SERVERS": three}), err: `ZOO_SERVERS: "server.1=zoo1:2888:3888" is not a server; the form is host:2888:3888`},
		"half numbered": {env: open(map[string]string{"ZOO_SERVERS": "a:2888:3888::1,b:2888:3888"}), err: `ZOO_SERVERS: "b:2888:3888" is not a server`},
	} {
		t.Run(name, func(t *testing.T) {
			c := newCall(t, "setup.sh", tt.env)
			for file, text := range tt.files {
				c.write(t, file, text)
			}
			err := c.bitnamiFiles(filepath.Join(c.dir, "conf"), filepath.Join(c.dir, "data"))
			check(t, c, err, tt.err, tt.cfg, tt.myid)
			if got := c.file("conf/zoo_jaas.conf"); got != tt.jaas {
				t.Errorf("users:\n%s\nwant:\n%s", got, tt.jaas)
			}
		})
	}
}

// TestNames: what each name starts.
func TestNames(t *testing.T) {
	for _, tt := range []struct {
		line           string
		env            map[string]string
		served, became string
		out, errs      string
		code           int
	}{
		{line: "zkServer.sh start-foreground", served: "serve --config DIR/conf/zoo.cfg"},
		{line: "zkServer.sh start-foreground other.cfg", served: "serve --config DIR/conf/other.cfg"},
		{line: "zkServer.sh start-foreground /etc/zoo.cfg", env: map[string]string{"ZOO_LOG_LEVEL": "ERROR"}, served: "serve --config /etc/zoo.cfg --log-level error"},
		{line: "zkServer.sh --config /etc/zk print-cmd", out: "gopherwood serve --config /etc/zk/zoo.cfg\n"},
		{line: "zkServer.sh start-foreground /z", env: map[string]string{"ZOO_ENABLE_ADMIN_SERVER": "no"}, served: "serve --config /z --admin-port 0"},
		{
			line: "zkServer.sh start-foreground /z", env: map[string]string{"ZOOKEEPER_CLIENT_PORT_ADDRESS": "::1", "ZOOKEEPER_ADMIN_SERVER_ADDRESS": "0.0.0.0"},
			served: "serve --config /z --client-address ::1",
		},
		{line: "zkServer.sh version", served: "version"},
		{line: "zkServer.sh", errs: "zkServer.sh: " + usage + "\n", code: 2},
		{line: "zkServer.sh begin", errs: "zkServer.sh: " + usage + "\n", code: 2},
		{line: "zkCli.sh -server a ls /", served: "zkcli -server a ls /"},
		{line: "docker-entrypoint.sh zkCli.sh ls /", became: "zkCli.sh ls /", code: 1},
		{line: "entrypoint.sh bash", became: "bash", code: 1},
		{line: "entrypoint.sh /run.sh", env: map[string]string{"ALLOW_EMPTY_PASSWORD": "no"}, errs: "entrypoint.sh: authentication is disabled", code: 2},
		{line: "zookeeper-server-start /z.properties", env: map[string]string{"ZOOKEEPER_LOG4J_ROOT_LOGLEVEL": "WARN"}, served: "serve --config /z.properties --log-level warn"},
		{line: "zookeeper-shell a:2181 ls /", served: "zkcli -server a:2181 ls /"},
		{line: "cub kafka-ready 1 30", errs: "cub: this cub has only one command", code: 2},
		{line: "cub zk-ready 127.0.0.1:1 0", errs: "cub: 127.0.0.1:1 is not ready after 0 s", code: 1},
		{line: "nc -l 2181", errs: "nc: unknown shorthand flag: 'l' in -l; this nc does what health checks need", code: 2},
		{line: "nc localhost", errs: "nc: this nc does", code: 2},
		{line: "nc -w soon localhost 2181", errs: `nc: invalid argument "soon" for "-w`, code: 2},
		{line: "nc -w0 localhost 2181", errs: "nc: -w needs a number of seconds", code: 2},
		{line: "openssl version", errs: "openssl: this program only makes key stores for the server", code: 2},
		{line: "keytool -list", errs: "keytool: this program only", code: 2},
	} {
		words := strings.Fields(tt.line)
		c := newCall(t, words[0], tt.env, words[1:]...)
		code := names[c.name](&c.call)
		if got := strings.ReplaceAll(strings.Join(c.served, " "), c.dir, "DIR"); got != tt.served {
			t.Errorf("%s: gopherwood %s, want %s", tt.line, got, tt.served)
		}
		if got := strings.Join(c.executed, " "); got != tt.became {
			t.Errorf("%s: became %q, want %q", tt.line, got, tt.became)
		}
		if tt.became != "" {
			tt.errs = c.name + ": executed\n"
		}
		if c.out.String() != tt.out || !strings.HasPrefix(c.errs.String(), tt.errs) || code != tt.code {
			t.Errorf("%s: %q, %q, %d", tt.line, &c.out, &c.errs, code)
		}
	}
}

// TestKeyStores: what the chart does with certificates in PEM ends in files that hold them.
func TestKeyStores(t *testing.T) {
	c := newCall(t, "", nil)
	c.write(t, "tls.crt", "-----BEGIN CERTIFICATE-----\nown")
	c.write(t, "tls.key", "-----BEGIN PRIVATE KEY-----\nkey")
	c.write(t, "old.jks", "\xfe\xed\xfe\xed")
	for _, tt := range []struct {
		line, file, holds string
	}{
		{"openssl pkcs12 -export -in DIR/tls.crt -passout pass:x -inkey DIR/tls.key -out DIR/k.p12", "k.p12", "-----BEGIN PRIVATE KEY-----\nkey\n-----BEGIN CERTIFICATE-----\nown\n"},
		{"keytool -importkeystore -srckeystore DIR/k.p12 -srcstoretype PKCS12 -destkeystore DIR/k.jks", "k.jks", "-----BEGIN PRIVATE KEY-----\nkey\n-----BEGIN CERTIFICATE-----\nown\n\n"},
		{"keytool -import -file DIR/tls.crt -keystore DIR/t.jks -storepass x -noprompt", "t.jks", "-----BEGIN CERTIFICATE-----\nown\n"},
		{"keytool -importkeystore -srckeystore DIR/old.jks -destkeystore DIR/n.jks", "n.jks", ""},
	} {
		words := strings.Fields(strings.ReplaceAll(tt.line, "DIR", c.dir))
		c.name, c.args = words[0], words[1:]
		if code := names[c.name](&c.call); (code == 0) != (tt.holds != "") || c.file(tt.file) != tt.holds {
			t.Errorf("%s: %d, %q, %s", tt.line, code, c.file(tt.file), &c.errs)
		}
	}
}

func TestList(t *testing.T) {
	if got := list(" a,b; c "); !slices.Equal(got, []string{"a", "b", "c"}) {
		t.Errorf("%q", got)
	}
}

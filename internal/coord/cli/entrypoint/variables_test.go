package entrypoint

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gopherwood/internal/coord/config"
)

// imageCall is a call of an image's entry point. Variables are separated by "|".
func imageCall(t *testing.T, variables string) *called {
	t.Helper()
	env := map[string]string{}
	for pair := range strings.SplitSeq(variables, "|") {
		name, value, _ := strings.Cut(pair, "=")
		env[name] = value
	}
	c := newCall(t, "entry", env)
	for _, dir := range []string{confluentConf, confluentData, sharedMemory} {
		if err := os.MkdirAll(c.dir+dir, 0o755); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

// configure writes an image's files.
func (c *called) configure(image string) error {
	switch image {
	case "official":
		return c.officialFiles(c.dir+"/conf", c.dir+"/data", c.dir+"/datalog")
	case "bitnami":
		return c.bitnamiFiles(c.dir+"/conf", c.dir+"/data")
	}
	return c.confluentFiles()
}

// TestForeignVariables: a variable of another image is refused only if it contradicts the outcome.
func TestForeignVariables(t *testing.T) {
	const plainThree = "a:2888:3888;b:2888:3888;c:2888:3888"
	for _, tt := range []struct{ image, variables, refused string }{
		{"official", "ZOOKEEPER_CLIENT_PORT=2181|ZOOKEEPER_TICK_TIME=3000|ZOO_ENABLE_AUTH=no|ZOO_SERVER_ID=2", ""},
		{"official", "ZOO_SERVERS=server.1=a:2888:3888;2182|ZOO_PORT_NUMBER=2182", ""},
		{"official", "ZOO_SERVERS=" + three + "|ZOO_MY_ID=2|ZOO_SERVER_ID=2|ZOOKEEPER_SERVERS=" + plainThree, ""},
		{"official", "ZOO_SERVERS=" + three + "|ZOO_SERVER_ID=2", "ZOO_SERVER_ID"},
		{"official", "ZOOKEEPER_SERVER_ID=1|ZOOKEEPER_SERVERS=" + plainThree, "ZOOKEEPER_SERVERS"},
		{"official", "ZOOKEEPER_CLIENT_PORT=32181", "ZOOKEEPER_CLIENT_PORT"},
		{"official", "ZOO_ENABLE_AUTH=yes", "ZOO_ENABLE_AUTH"},
		{"bitnami", "ZOO_MY_ID=1|ZOO_SERVERS=server.1=zookeeper:2888:3888|ZOOKEEPER_CLIENT_PORT=32181", ""},
		{"bitnami", "ZOO_CFG_EXTRA=tickTime=2000 clientPort=2181", ""},
		{"bitnami", "ZOO_CFG_EXTRA=clientPortAddress=127.0.0.1", "ZOO_CFG_EXTRA"},
		{"bitnami", "ZOO_MY_ID=2|ZOO_SERVERS=" + plainThree, "ZOO_MY_ID"},
		{"confluent", "ZOO_MY_ID=1|ZOO_SERVERS=server.1=a:2888:3888;2181|ZOOKEEPER_SERVERS=server.1=a:2888:3888", ""},
		{"confluent", "ZOO_MY_ID=1|ZOO_SERVERS=" + three, "ZOO_SERVERS"},
	} {
		c := imageCall(t, tt.variables)
		err := c.configure(tt.image)
		switch {
		case tt.refused == "" && (err != nil || !strings.Contains(c.errs.String(), "of another image and is ignored")):
			t.Errorf("%s, %s: %v, and logged %q", tt.image, tt.variables, err, &c.errs)
		case tt.refused != "" && (err == nil || !strings.HasPrefix(err.Error(), tt.refused+" is a variable of another image")):
			t.Errorf("%s, %s: %v, want %s refused", tt.image, tt.variables, err, tt.refused)
		}
	}
}

func TestConfluentFiles(t *testing.T) {
	const data = "dataDir=DIR/var/lib/zookeeper/data\n"
	for _, tt := range []struct{ variables, cfg, myid, err string }{
		{variables: "ZOOKEEPER_CLIENT_PORT=32181|ZOOKEEPER_TICK_TIME=2000", cfg: data + "tickTime=2000\nclientPort=32181\n", myid: "1\n"},
		{
			variables: "ZOOKEEPER_SERVER_ID=2|ZOOKEEPER_SERVERS=a:2888:3888; b:2888:3888;",
			cfg:       data + "tickTime=3000\nserver.1=a:2888:3888\nserver.2=b:2888:3888\n", myid: "2\n",
		},
		{variables: "ZOOKEEPER_SERVER_ID=2|ZOOKEEPER_SERVERS=a:2888:3888", cfg: data + "tickTime=3000\nserver.2=a:2888:3888\n", myid: "2\n"},
		{variables: "ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888", err: "ZOOKEEPER_SERVERS needs ZOOKEEPER_SERVER_ID"},
		{variables: "ZOOKEEPER_SERVER_ID=3|ZOOKEEPER_SERVERS=a:2888:3888;b:2888:3888", err: "this is server 3, and ZOOKEEPER_SERVERS has only 1, 2"},
		{variables: "ZOOKEEPER_CLIENT_PORT=none", err: "ZOOKEEPER_CLIENT_PORT: clientPort=none is not a port"},
	} {
		c := imageCall(t, tt.variables)
		if tt.err == "" {
			c.write(t, confluentConf+"/"+confluentFile, "from=the last start\n")
		}
		err := c.confluentFiles()
		if (err != nil) != (tt.err != "") || err != nil && !strings.HasPrefix(err.Error(), tt.err) {
			t.Errorf("%s: %v, want %q", tt.variables, err, tt.err)
		}
		if cfg, myid := c.file(confluentConf+"/"+confluentFile), c.file(confluentData+"/myid"); cfg != tt.cfg || myid != tt.myid {
			t.Errorf("%s: myid %q, and\n%s", tt.variables, myid, cfg)
		}
	}
}

// TestConfluentVariables has the names of cp-zookeeper 7 that are hardest to derive from their keys.
func TestConfluentVariables(t *testing.T) {
	for key, want := range map[string]string{
		"quorumListenOnAllIPs": "QUORUM_LISTEN_ON_ALL_IPS", "skipACL": "SKIP_ACL", "admin.commandURL": "ADMIN_COMMAND_URL",
		"jute.maxbuffer": "JUTE_MAX_BUFFER", "fsync.warningthresholdms": "FSYNC_WARNING_THRESHOLDMS", "ssl.ocsp": "SSL_OCPS",
		"ssl.quorum.trustStore.location": "SSL_QUORUM_TRUSTSTORE_LOCATION", "ssl.ciphersuites": "SSL_CIPHER_SUITES",
		"X509AuthenticationProvider.superUser": "X509_AUTHENTICATION_PROVIDER_SUPER_USER", "authProvider.x509": "AUTH_PROVIDER_X509",
	} {
		if got := confluentVariable(key); got != "ZOOKEEPER_"+want {
			t.Errorf("%s: %s, want ZOOKEEPER_%s", key, got, want)
		}
	}
}

// TestKafkaOptions: the server and the shell get the system properties of Kafka's scripts.
func TestKafkaOptions(t *testing.T) {
	c := imageCall(t, "KAFKA_OPTS=-Dzookeeper.skipACL=yes")
	if c.confluentRun(); c.served == nil || c.systemProperties(t)["zookeeper.skipACL"] != "yes" {
		t.Errorf("served %q with %q: %s", c.served, c.systemProperties(t), &c.errs)
	}
	c.write(t, "tls", "# TLS\nzookeeper.ssl.client.enable=true\nzookeeper.ssl.truststore.location = /truststore.jks\n")
	c.args = []string{"a:2182", "-zk-tls-config-file", c.dir + "/tls", "ls", "/"}
	c.zookeeperShell()
	const want = " -Dzookeeper.skipACL=yes -Dzookeeper.client.secure=true -Dzookeeper.ssl.trustStore.location=/truststore.jks"
	if got := c.getenv("CLIENT_JVMFLAGS"); got != want || strings.Join(c.served, " ") != "zkcli -server a:2182 ls /" {
		t.Errorf("%q with %q", c.served, got)
	}
}

// TestReadOnlyRoot: each image starts if only its data directory and /dev/shm can be written.
func TestReadOnlyRoot(t *testing.T) {
	for image, conf := range map[string]string{"official": "/conf/zoo.cfg", "bitnami": "/conf/zoo.cfg", "confluent": confluentConf + "/" + confluentFile} {
		c := imageCall(t, "")
		c.readOnly = func(dir string) bool { return !strings.HasSuffix(dir, "/data") }
		c.write(t, filepath.Dir(conf)+"/java.env", "mounted")
		if err := c.configure(image); err != nil {
			t.Fatalf("%s: %v", image, err)
		}
		file := c.configFile(c.dir+filepath.Dir(conf), filepath.Base(conf))
		if _, err := c.prepareServe(file); err != nil {
			t.Fatalf("%s: %v", image, err)
		}
		beside := c.file(strings.TrimPrefix(filepath.Dir(file), c.dir) + "/java.env")
		if exists(c.dir+conf) || !exists(file) || beside != "mounted" || !strings.HasSuffix(c.getenv("TMPDIR"), "/data") {
			t.Errorf("%s: configuration in %s, java.env %q, TMPDIR=%s", image, file, beside, c.getenv("TMPDIR"))
		}
	}
}

func TestJavaOwnVariables(t *testing.T) {
	c := imageCall(t, "JAVA_TOOL_OPTIONS=-Da=1|SERVER_JVMFLAGS=-Db=2|_JAVA_OPTIONS=-Dc=3")
	c.prepareServe(c.dir + "/conf/zoo.cfg")
	if got := c.systemProperties(t); got["a"]+got["b"]+got["c"] != "123" {
		t.Errorf("the server gets %q", got)
	}
}

// systemProperties are those that the server finds in its environment.
func (c *called) systemProperties(t *testing.T) map[string]string {
	t.Helper()
	cfg, err := config.LoadWith("", c.getenv)
	if err != nil {
		t.Fatal(err)
	}
	return cfg.System
}

// A file of variables that is shared with a broker must not open, or stop, the server of an image that ignores them.
func TestKafkaOptionsInOfficialImage(t *testing.T) {
	c := imageCall(t, "KAFKA_OPTS=-Dzookeeper.skipACL=yes|EXTRA_ARGS=-Djava.security.auth.login.config=/broker.jaas")
	c.startImage(t, "official")
	if got := c.systemProperties(t); c.served == nil || got["zookeeper.skipACL"]+got[jaasKey] != "" {
		t.Errorf("served %q with %q: %s", c.served, got, &c.errs)
	}
}

func TestPortOfOldOfficialImage(t *testing.T) {
	for servers, want := range map[string]bool{"server.1=a:2888:3888": true, "server.1=a:2888:3888;2181": false} {
		c := imageCall(t, "ZOO_PORT=2182|ZOO_SERVERS="+servers)
		if err := c.configure("official"); err != nil {
			t.Fatal(err)
		}
		if text, _ := os.ReadFile(c.dir + "/conf/zoo.cfg"); strings.Contains(string(text), "clientPort=2182") != want {
			t.Errorf("with %s:\n%s", servers, text)
		}
	}
}

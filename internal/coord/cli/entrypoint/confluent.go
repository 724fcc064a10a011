package entrypoint

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
)

// Where Confluent's image has its files.
const (
	confluentConf    = "/etc/kafka"
	confluentFile    = "zookeeper.properties"
	confluentData    = "/var/lib/zookeeper/data"
	confluentDataLog = "/var/lib/zookeeper/log"
)

// confluentKeys are the keys that Confluent's image can set. A key's variable is ZOOKEEPER_ and the key's words in upper
// case, except for those in confluentSpelling.
var confluentKeys = strings.Fields(`
	clientPort clientPortAddress secureClientPort client.portUnification maxClientCnxns globalOutstandingLimit jute.maxbuffer
	tickTime initLimit syncLimit minSessionTimeout maxSessionTimeout cnxTimeout tcpKeepAlive
	electionAlg leaderServes quorumListenOnAllIPs sslQuorum
	preAllocSize snapCount forceSync syncEnabled fsync.warningthresholdms traceFile autopurge.snapRetainCount autopurge.purgeInterval
	skipACL authProvider.sasl authProvider.x509 ssl.authProvider X509AuthenticationProvider.superUser
	clientCnxnSocket serverCnxnSocket serverCnxnFactory
	admin.enableServer admin.serverAddress admin.serverPort admin.idleTimeout admin.commandURL 4lw.commands.whitelist`)

// confluentTLSKeys follow ssl. and ssl.quorum.
var confluentTLSKeys = strings.Fields(`
	keyStore.location keyStore.password keyStore.type trustStore.location trustStore.password trustStore.type
	clientAuth enabledProtocols ciphersuites hostnameVerification crl ocsp context.supplier.class handshakeDetectionTimeoutMillis`)

// confluentSpelling has the words of keys that its variables divide or spell in another way.
var confluentSpelling = strings.NewReplacer(
	"keyStore", "keystore", "trustStore", "truststore", "maxbuffer", "maxBuffer", "ciphersuites", "cipherSuites",
	"warningthresholdms", "warningThresholdms", "ocsp", "ocps",
)

// confluentVariable is the variable that sets a key.
func confluentVariable(key string) string {
	words := wordStart.ReplaceAllString(confluentSpelling.Replace(key), "${1}_$2")
	return "ZOOKEEPER_" + strings.ToUpper(strings.ReplaceAll(words, ".", "_"))
}

// wordStart matches the first letter of a word in camel case, and the character before it.
var wordStart = regexp.MustCompile(`([^A-Z])([A-Z])`)

// confluentRun is /etc/confluent/docker/run.
func (c *call) confluentRun() int {
	if code := c.confluentConfigure(); code != exitOK {
		return code
	}
	return c.confluentLaunch()
}

// confluentConfigure is /etc/confluent/docker/configure.
func (c *call) confluentConfigure() int { return c.fail(exitUsage, c.confluentFiles()) }

// confluentLaunch is /etc/confluent/docker/launch.
func (c *call) confluentLaunch() int {
	c.args = []string{c.configFile(c.root+confluentConf, confluentFile)}
	return c.confluentServerStart()
}

// confluentServerStart is zookeeper-server-start, which takes system properties from Kafka's variables.
func (c *call) confluentServerStart() int {
	if len(c.args) != 1 {
		return c.fail(exitUsage, errors.New("usage: zookeeper-server-start zookeeper.properties"))
	}
	serve, err := c.prepareServe(c.args[0])
	if err != nil {
		return c.fail(exitUsage, err)
	}
	return c.gopherwood(serve)
}

// confluentFiles writes myid unless it is there, and zookeeper.properties at every start, as Confluent's image does.
func (c *call) confluentFiles() error {
	data := c.root + confluentData
	id, isNew, err := c.identity(data, "ZOOKEEPER_SERVER_ID")
	if err != nil {
		return err
	}
	if isNew && c.getenv("ZOOKEEPER_SERVER_ID") == "" && len(c.semicolonList("ZOOKEEPER_SERVERS")) > 1 {
		return errors.New("ZOOKEEPER_SERVERS needs ZOOKEEPER_SERVER_ID: this server's position in the list, from 1")
	}
	file, err := c.prepareConfig(c.root+confluentConf, confluentFile)
	if err != nil {
		return err
	}
	if err := c.writeConfig(file, id, c.confluentLines(id, data), foreignToConfluent); err != nil || !isNew {
		return err
	}
	return writeIdentity(data, id)
}

// confluentLines are the configuration that the variables ask for.
func (c *call) confluentLines(id, data string) lines {
	l := lines{{variable: confluentData, key: "dataDir", value: data}}
	if dir := c.root + confluentDataLog; c.wantsLogDir(dir) {
		l.set(confluentDataLog, "dataLogDir", dir)
	}
	l.set("ZOOKEEPER_TICK_TIME", "tickTime", "3000") // ZooKeeper's own default
	take := func(key string) {
		if name := confluentVariable(key); c.getenv(name) != "" {
			l.set(name, key, c.getenv(name))
		}
	}
	for _, key := range confluentKeys {
		take(key)
	}
	for _, key := range confluentTLSKeys {
		take("ssl." + key)
		take("ssl.quorum." + key)
	}
	for _, family := range [][2]string{{"ZOOKEEPER_SERVERS", "server."}, {"ZOOKEEPER_GROUPS", "group."}, {"ZOOKEEPER_WEIGHTS", "weight."}} {
		values := c.semicolonList(family[0])
		if isLoneOfficialServer(values) {
			continue
		}
		if family[1] == "server." && len(values) == 1 { // ZooKeeper runs standalone then, whatever its number
			l.set(family[0], family[1]+id, values[0])
			continue
		}
		for i, value := range values {
			l.set(family[0], family[1]+strconv.Itoa(i+1), value)
		}
	}
	return l
}

// semicolonList splits a variable at semicolons.
func (c *call) semicolonList(name string) (values []string) {
	for value := range strings.SplitSeq(c.getenv(name), ";") {
		if value = strings.TrimSpace(value); value != "" {
			values = append(values, value)
		}
	}
	return values
}

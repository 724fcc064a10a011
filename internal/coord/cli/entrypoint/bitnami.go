package entrypoint

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/textfile"
)

// Where Bitnami's image has its files.
const (
	bitnamiConf    = "/opt/bitnami/zookeeper/conf"
	bitnamiData    = "/bitnami/zookeeper/data"
	bitnamiUser    = 1001
	bitnamiRunning = "/opt/bitnami/scripts/zookeeper/run.sh"
)

var bitnamiVariables = []plainVariable{
	{"ZOO_TICK_TIME", "tickTime", "2000", false},
	{"ZOO_INIT_LIMIT", "initLimit", "10", true},
	{"ZOO_SYNC_LIMIT", "syncLimit", "5", true},
	{"ZOO_PRE_ALLOC_SIZE", "preAllocSize", "65536", true},
	{"ZOO_SNAPCOUNT", "snapCount", "100000", true},
	{"ZOO_AUTOPURGE_INTERVAL", "autopurge.purgeInterval", "0", true},
	{"ZOO_AUTOPURGE_RETAIN_COUNT", "autopurge.snapRetainCount", "3", true},
	{"ZOO_PORT_NUMBER", "clientPort", "2181", false},
	{"ZOO_MAX_CNXNS", "maxCnxns", "0", false},
	{"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60", false},
	{"ZOO_MAX_SESSION_TIMEOUT", "maxSessionTimeout", "40000", false},
	{"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", "srvr, mntr", false},
	{"ZOO_ADMIN_SERVER_PORT_NUMBER", "admin.serverPort", "8080", false},
	{"ZOO_PEER_TYPE", "peerType", "", true},
}

// value is what a variable says, or the file that the same name with _FILE names.
func (c *call) value(name string) (string, error) {
	file := c.getenv(name + "_FILE")
	if file == "" {
		return c.getenv(name), nil
	}
	text, err := textfile.Read(file, maxSecretBytes)
	if err != nil {
		return "", fmt.Errorf("%s_FILE: %s can't be read: %w", name, file, err)
	}
	return strings.TrimRight(text, "\n"), nil
}

// maxSecretBytes bounds a file that holds the value of a variable.
const maxSecretBytes = 1 << 20

// withFiles makes each variable of bitnamiNames have the value that its file holds.
func (c *call) withFiles() error {
	values := map[string]string{}
	for _, name := range bitnamiNames() {
		value, err := c.value(name)
		if err != nil {
			return err
		}
		values[name] = value
	}
	getenv := c.getenv
	c.getenv = func(name string) string {
		if value, ok := values[name]; ok {
			return value
		}
		return getenv(name)
	}
	return nil
}

// is says whether a variable is one of Bitnami's words for yes.
func (c *call) is(name string) bool { return isYes(c.getenv(name)) }

func isYes(value string) bool {
	return slices.Contains([]string{"yes", "true", "1"}, strings.ToLower(value))
}

// truth is such a variable in the words of a zoo.cfg.
func (c *call) truth(name string) string { return strconv.FormatBool(c.is(name)) }

// bitnami is entrypoint.sh: it prepares the server if its arguments name that, and becomes them.
func (c *call) bitnami() int {
	if len(c.args) == 0 {
		c.args = []string{bitnamiRunning}
	}
	if strings.Contains(strings.Join(c.args, " "), "/run.sh") { // it may be in a command for a shell
		if code := c.bitnamiSetup(); code != exitOK {
			return code
		}
	}
	return c.become()
}

// bitnamiSetup is setup.sh.
func (c *call) bitnamiSetup() int {
	conf, data := c.folder("ZOO_CONF_DIR", bitnamiConf), c.folder("ZOO_DATA_DIR", bitnamiData)
	return c.fail(exitUsage, c.bitnamiFiles(conf, data))
}

// bitnamiRun is run.sh.
func (c *call) bitnamiRun() int {
	conf, data := c.folder("ZOO_CONF_DIR", bitnamiConf), c.folder("ZOO_DATA_DIR", bitnamiData)
	file := c.configFile(conf, "zoo.cfg")
	if os.Getuid() == 0 {
		if err := becomeUser(bitnamiUser, filepath.Dir(file), data); err != nil {
			return c.fail(exitFailed, err)
		}
	}
	serve, err := c.prepareServe(file, zoocfg.KafkaVariables()...)
	if err != nil {
		return c.fail(exitUsage, err)
	}
	go c.closeTree(file)
	return c.gopherwood(append(serve, c.args...))
}

// bitnamiHealth is healthcheck.sh.
func (c *call) bitnamiHealth() int {
	timeout := wordTimeout
	if seconds, err := strconv.Atoi(c.getenv("ZOO_HC_TIMEOUT")); err == nil && seconds > 0 {
		timeout = time.Duration(seconds) * time.Second
	}
	cfg, err := config.LoadWith(c.configFile(c.folder("ZOO_CONF_DIR", bitnamiConf), "zoo.cfg"), c.getenv)
	if err != nil {
		return c.fail(exitFailed, err)
	}
	for _, word := range []string{"ruok", "srvr"} { // a list of allowed words may have only one of them
		answer, err := c.ask(cfg, word, timeout)
		if err != nil {
			return c.fail(exitFailed, fmt.Errorf("the server does not answer: %w", err))
		}
		if answer != "" && !strings.Contains(answer, "not in the whitelist") {
			return exitOK
		}
	}
	return c.fail(exitFailed, errors.New("the server answers neither ruok nor srvr; put one of them into ZOO_4LW_COMMANDS_WHITELIST"))
}

// bitnamiFiles writes zoo.cfg, users and myid, unless they are there.
func (c *call) bitnamiFiles(conf, data string) error {
	if err := c.withFiles(); err != nil {
		return err
	}
	for _, dir := range []string{conf, data} {
		if err := os.MkdirAll(dir, 0o775); err != nil {
			return cannotWrite(filepath.Dir(dir), "", err)
		}
	}
	generate := func(_, dir string) (lines, error) { return c.bitnamiLines(dir, data) }
	return c.ensureFiles(conf, data, "ZOO_SERVER_ID", generate, foreignToBitnami)
}

// bitnamiLines are the zoo.cfg that the variables ask for.
func (c *call) bitnamiLines(conf, data string) (lines, error) {
	l := lines{{variable: "ZOO_DATA_DIR", key: "dataDir", value: data}}
	if dir := c.getenv("ZOO_DATA_LOG_DIR"); c.wantsLogDir(dir) {
		l.set("ZOO_DATA_LOG_DIR", "dataLogDir", dir)
	}
	l.add(c, bitnamiVariables)
	l.set("ZOO_RECONFIG_ENABLED", "reconfigEnabled", c.truth("ZOO_RECONFIG_ENABLED"))
	l.set("ZOO_LISTEN_ALLIPS_ENABLED", "quorumListenOnAllIPs", c.truth("ZOO_LISTEN_ALLIPS_ENABLED"))
	// In Kubernetes a pod's name is known only some time after the pod has started.
	l.set("ZOO_SERVERS", "electionPortBindRetry", "0")
	switch {
	case c.getenv("ZOO_ENABLE_ADMIN_SERVER") == "": // for gopherwood cluster inside the container
		l.set("ZOO_ENABLE_ADMIN_SERVER", "admin.serverAddress", "127.0.0.1")
	case !c.is("ZOO_ENABLE_ADMIN_SERVER"):
		l.set("ZOO_ENABLE_ADMIN_SERVER", "admin.enableServer", "false")
	case c.isForCurrentBitnami() && c.getenv("ZOO_ADMIN_SERVER_ADDRESS") == "":
		l.set("ZOO_ENABLE_ADMIN_SERVER", "admin.serverAddress", "127.0.0.1")
	}
	if c.is("ZOO_ENABLE_PROMETHEUS_METRICS") {
		l.set("ZOO_ENABLE_PROMETHEUS_METRICS", "metricsProvider.className", "org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider")
		l.add(c, []plainVariable{{"ZOO_PROMETHEUS_METRICS_PORT_NUMBER", "metricsProvider.httpPort", "7000", false}})
	}
	if err := c.bitnamiServers(&l); err != nil {
		return nil, err
	}
	c.bitnamiTLS(&l)
	if c.is("ZOO_TLS_CLIENT_ENABLE") && c.isForCurrentBitnami() && len(list(c.getenv("ZOO_SERVERS"))) <= 1 {
		l.set("ZOO_TLS_CLIENT_ENABLE", clientAddressKey, "127.0.0.1") // Bitnami's has no plaintext port then; probes need one
	}
	if c.getenv("ZOO_FIPS_MODE") != "" {
		l.set("ZOO_FIPS_MODE", "fips-mode", c.truth("ZOO_FIPS_MODE"))
	}
	if err := c.bitnamiLogins(&l, conf); err != nil {
		return nil, err
	}
	c.bitnamiKeys(&l)
	return l, nil
}

// bitnamiKeys adds the variables that are named after a key.
func (c *call) bitnamiKeys(l *lines) {
	for _, name := range c.prefixed("ZOO_CFG_") {
		if name == "ZOO_CFG_EXTRA" { // the official image's
			continue
		}
		l.set(name, strings.ReplaceAll(strings.TrimPrefix(name, "ZOO_CFG_"), "_", "."), c.getenv(name))
	}
}

// list splits a value at spaces, commas and semicolons.
func list(value string) []string {
	return strings.FieldsFunc(value, func(r rune) bool { return strings.ContainsRune(" ,;\n", r) })
}

// bitnamiServers adds the members. They are numbered from 1 on, or all by "::N" at the end.
func (c *call) bitnamiServers(l *lines) error {
	servers := list(c.getenv("ZOO_SERVERS"))
	if isLoneOfficialServer(servers) {
		return nil
	}
	numbered := strings.Contains(c.getenv("ZOO_SERVERS"), "::")
	for i, server := range servers {
		number := strconv.Itoa(i + 1)
		at := strings.LastIndex(server, "::")
		if numbered && at >= 0 {
			server, number = server[:at], server[at+2:]
		}
		if strings.Contains(server, "=") || numbered && at < 0 {
			return fmt.Errorf("ZOO_SERVERS: %q is not a server; the form is host:2888:3888, or for all of them host:2888:3888::1, with commas or spaces between", servers[i])
		}
		*l = append(*l, line{variable: "ZOO_SERVERS", key: "server." + number, value: server + ";" + c.port()})
	}
	if len(servers) == 1 { // an ensemble of one, to which others can be added
		l.set("ZOO_SERVERS", "standaloneEnabled", "false")
	}
	return nil
}

func (c *call) port() string {
	return cmp.Or(c.getenv("ZOO_PORT_NUMBER"), strconv.Itoa(defaultClientPort))
}

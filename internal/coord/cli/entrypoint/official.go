package entrypoint

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Where the official image has its files, unless its variables say otherwise.
const (
	officialConf    = "/conf"
	officialData    = "/data"
	officialDataLog = "/datalog"
	officialLogs    = "/logs"
	officialUser    = 1000 // and group
)

// plainVariable is a variable whose value becomes a key's.
type plainVariable struct {
	name, key, standard string
	// idle: the key means nothing here, so it gets a line, and with that one in the log, only if somebody asks for another
	// value than the image's standard.
	idle bool
}

var officialVariables = []plainVariable{
	{"ZOO_TICK_TIME", "tickTime", "2000", false},
	{"ZOO_INIT_LIMIT", "initLimit", "5", true},
	{"ZOO_SYNC_LIMIT", "syncLimit", "2", true},
	{"ZOO_AUTOPURGE_SNAPRETAINCOUNT", "autopurge.snapRetainCount", "3", true},
	{"ZOO_AUTOPURGE_PURGEINTERVAL", "autopurge.purgeInterval", "0", true},
	{"ZOO_MAX_CLIENT_CNXNS", "maxClientCnxns", "60", false},
	{"ZOO_STANDALONE_ENABLED", "standaloneEnabled", "true", false},
	{"ZOO_ADMINSERVER_ENABLED", "admin.enableServer", "true", false},
	{"ZOO_4LW_COMMANDS_WHITELIST", "4lw.commands.whitelist", "", true},
}

// add gives each variable its line.
func (l *lines) add(c *call, variables []plainVariable) {
	for _, v := range variables {
		value := cmp.Or(c.getenv(v.name), v.standard)
		if !v.idle || value != v.standard {
			l.set(v.name, v.key, value)
		}
	}
}

// official is docker-entrypoint.sh: it prepares what the server needs and becomes the program that its arguments name.
func (c *call) official() int {
	if len(c.args) == 0 {
		c.args = []string{"zkServer.sh", "start-foreground"}
	}
	conf, data := c.folder("ZOO_CONF_DIR", officialConf), c.folder("ZOO_DATA_DIR", officialData)
	dataLog, logs := c.folder("ZOO_DATA_LOG_DIR", officialDataLog), c.folder("ZOO_LOG_DIR", officialLogs)
	if os.Getuid() == 0 && startsServer(c.args) {
		if err := becomeUser(officialUser, data, dataLog, logs); err != nil {
			return c.fail(exitFailed, err)
		}
	}
	if err := c.officialFiles(conf, data, dataLog); err != nil && startsServer(c.args) { // a shell does without them
		return c.fail(exitUsage, err)
	}
	return c.become()
}

// become replaces the process by the command in the arguments. If that is gopherwood serve, which reads no variables
// of the images, their restrictions are applied here.
func (c *call) become() int {
	if startsServer(c.args) && filepath.Base(c.args[0]) == "gopherwood" {
		flags, err := c.restrict(configFlag(c.args))
		if err != nil {
			return c.fail(exitUsage, err)
		}
		c.args = slices.Insert(c.args, 2, flags...)
	}
	return c.fail(exitFailed, c.exec(c.args))
}

// configFlag is the value of --config; "" if there is none.
func configFlag(args []string) string {
	for _, arg := range args {
		if file, ok := strings.CutPrefix(arg, "--config="); ok {
			return file
		}
	}
	return dashed(args)["-config"]
}

// startsServer says whether a command is the server, which is to run as a user of its own.
func startsServer(args []string) bool {
	name := filepath.Base(args[0])
	return name == "zkServer.sh" || name == "gopherwood" && len(args) > 1 && args[1] == "serve"
}

// folder is what a variable says, or where the folder always is.
func (c *call) folder(variable, standard string) string {
	if dir := c.getenv(variable); dir != "" {
		return filepath.Clean(dir)
	}
	return standard
}

func (c *call) officialFiles(conf, data, dataLog string) error {
	generate := func(id, _ string) (lines, error) { return c.officialLines(id, data, dataLog) }
	return c.ensureFiles(conf, data, "ZOO_MY_ID", generate, foreignToOfficial)
}

// officialLines are the zoo.cfg that the variables ask for.
func (c *call) officialLines(id, data, dataLog string) (lines, error) {
	l := lines{{variable: "ZOO_DATA_DIR", key: "dataDir", value: data}}
	if c.wantsLogDir(dataLog) {
		l.set("ZOO_DATA_LOG_DIR", "dataLogDir", dataLog)
	}
	l.add(c, officialVariables)
	servers := strings.Fields(c.getenv("ZOO_SERVERS"))
	if len(servers) == 0 {
		servers = []string{"server." + id + "=localhost:2888:3888;2181"}
	}
	if port := c.getenv("ZOO_PORT"); port != "" && !strings.Contains(strings.Join(servers, ""), ";") { // a file for the image of 3.4
		l.set("ZOO_PORT", "clientPort", port)
	}
	for _, server := range servers {
		key, value, ok := strings.Cut(server, "=")
		if !ok || !strings.HasPrefix(key, "server.") {
			return nil, fmt.Errorf("ZOO_SERVERS: %q is not a server; the form is server.1=host:2888:3888;2181, with spaces between them", server)
		}
		l = append(l, line{"ZOO_SERVERS", key, value, true}) // one that is there twice gets a warning
	}
	for _, extra := range strings.Fields(c.getenv("ZOO_CFG_EXTRA")) {
		key, value, ok := strings.Cut(extra, "=")
		if !ok || key == "" {
			return nil, fmt.Errorf("ZOO_CFG_EXTRA: %q is not a setting; the form is key=value, with spaces between them", extra)
		}
		l.put(line{"ZOO_CFG_EXTRA", key, value, true})
	}
	return l, nil
}

package entrypoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/config"
	"gopherwood/internal/coord/zoocfg"
	"gopherwood/internal/platform/certs"
	"gopherwood/internal/platform/certs/keystore"
)

const (
	// startPause is how long start waits before it says that the server runs, as ZooKeeper's script does.
	startPause = time.Second
	// wordTimeout bounds one question to the server.
	wordTimeout = 5 * time.Second

	defaultClientPort = 2181
	usage             = "usage: zkServer.sh [--config DIR] {start|start-foreground|stop|restart|status|version|print-cmd} [ZOO.CFG]"
)

// zkServer is zkServer.sh.
func (c *call) zkServer() int {
	args := c.args
	dir := c.folder("ZOOCFGDIR", c.folder("ZOO_CONF_DIR", officialConf))
	if len(args) > 1 && args[0] == "--config" {
		dir, args = args[1], args[2:]
	}
	if len(args) == 0 || len(args) > 2 {
		return c.fail(exitUsage, errors.New(usage))
	}
	file := c.getenv("ZOOCFG")
	if len(args) == 2 {
		file = args[1]
	}
	file = cmp.Or(file, "zoo.cfg")
	if filepath.Base(file) == file { // a bare name is one in that folder
		file = c.configFile(dir, file)
	}
	serve, err := c.prepareServe(file, zoocfg.KafkaVariables()...)
	if err != nil && slices.Contains([]string{"start-foreground", "start", "restart", "print-cmd"}, args[0]) {
		return c.fail(exitUsage, err)
	}
	switch args[0] {
	case "start-foreground":
		return c.gopherwood(serve)
	case "start":
		return c.start(file, serve)
	case "stop":
		return c.stop(file)
	case "restart":
		c.stop(file)
		return c.start(file, serve)
	case "status":
		return c.status(file)
	case "version":
		return c.gopherwood([]string{"version"})
	case "print-cmd":
		fmt.Fprintln(c.out, "gopherwood "+strings.Join(serve, " "))
		return exitOK
	}
	return c.fail(exitUsage, errors.New(usage))
}

// zkCli is zkCli.sh. The shell finds its login beside the server's configuration.
func (c *call) zkCli() int {
	if dir := c.getenv("ZOOCFGDIR"); dir != "" {
		c.setenv("ZOOCFGDIR", filepath.Dir(c.configFile(dir, "zoo.cfg")))
	}
	return c.gopherwood(append([]string{"zkcli"}, c.args...))
}

// prepareServe sets up the server's environment, and returns its arguments. unread is as for restrict.
func (c *call) prepareServe(cfg string, unread ...string) ([]string, error) {
	c.chooseTempDir(cfg)
	jvmFlags, err := c.value("JVMFLAGS")
	if err != nil {
		return nil, err
	}
	c.setenv("JVMFLAGS", jvmFlags)
	flags, err := c.restrict(cfg, unread...)
	return slices.Concat([]string{"serve", "--config", cfg}, c.logLevel(), flags), err
}

// logLevel is the flag for the level that the variables name, in the words of Java's loggers.
func (c *call) logLevel() []string {
	levels := map[string]string{"ALL": "debug", "TRACE": "debug", "DEBUG": "debug", "INFO": "info", "WARN": "warn", "ERROR": "error", "FATAL": "error", "OFF": "error"}
	if level, ok := levels[strings.ToUpper(cmp.Or(c.getenv("ZOO_LOG_LEVEL"), c.getenv("ZOOKEEPER_LOG4J_ROOT_LOGLEVEL")))]; ok {
		return []string{"--log-level", level}
	}
	return nil
}

// pidFile is where the number of a server in the background is.
func (c *call) pidFile(cfg string) (string, error) {
	if file := c.getenv("ZOOPIDFILE"); file != "" {
		return file, nil
	}
	loaded, err := config.Load(cfg)
	if err != nil {
		return "", err
	}
	return filepath.Join(loaded.DataDir, "zookeeper_server.pid"), nil
}

// running is the process whose number is in the file; nil if there is none.
func running(pidFile string) *os.Process {
	text, err := os.ReadFile(pidFile)
	if err != nil {
		return nil
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || pid <= 0 {
		return nil
	}
	p, err := os.FindProcess(pid)
	if err != nil || p.Signal(syscall.Signal(0)) != nil {
		return nil
	}
	// One that has ended keeps its number until its parent asks for it, which the first process of a container may never do.
	if stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)); err == nil && strings.Contains(string(stat), ") Z ") {
		return nil
	}
	return p
}

// start runs a server in the background, with its log in the folder for logs.
func (c *call) start(cfg string, serve []string) int {
	pidFile, err := c.pidFile(cfg)
	if err != nil {
		return c.fail(exitUsage, err)
	}
	if p := running(pidFile); p != nil {
		return c.fail(exitFailed, fmt.Errorf("the server is already running as process %d", p.Pid))
	}
	logs := c.folder("ZOO_LOG_DIR", officialLogs)
	log, err := os.OpenFile(filepath.Join(logs, "zookeeper.out"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o640)
	if err != nil {
		return c.fail(exitFailed, cannotWrite(logs, "or set another directory with ZOO_LOG_DIR", err))
	}
	defer log.Close()
	self, err := os.Executable()
	if err != nil {
		return c.fail(exitFailed, err)
	}
	server := exec.Command(self, serve...)
	server.Args[0] = "gopherwood" // it goes by its name
	server.Stdout, server.Stderr = log, log
	server.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if err := server.Start(); err != nil {
		return c.fail(exitFailed, err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Wait() }()
	if err := os.WriteFile(pidFile, []byte(strconv.Itoa(server.Process.Pid)), 0o644); err != nil {
		_ = server.Process.Signal(syscall.SIGTERM)
		<-ended
		return c.fail(exitFailed, cannotWrite(filepath.Dir(pidFile), "", err))
	}
	select {
	case <-ended:
		return c.fail(exitFailed, fmt.Errorf("the server did not start; %s says why", log.Name()))
	case <-time.After(startPause):
	}
	fmt.Fprintln(c.out, "Starting zookeeper ... STARTED")
	return exitOK
}

// stopTimeout is how long a server may take to hand over and to answer what is under way.
const stopTimeout = 15 * time.Second

// stop ends a server that start has started.
func (c *call) stop(cfg string) int {
	pidFile, err := c.pidFile(cfg)
	if err != nil {
		return c.fail(exitUsage, err)
	}
	p := running(pidFile)
	if p == nil {
		fmt.Fprintf(c.out, "Stopping zookeeper ... no zookeeper to stop (could not find file %s)\n", pidFile)
		return exitOK
	}
	if err := p.Signal(syscall.SIGTERM); err != nil {
		return c.fail(exitFailed, err)
	}
	for end := time.Now().Add(stopTimeout); running(pidFile) != nil; time.Sleep(stopPoll) {
		if time.Now().After(end) {
			return c.fail(exitFailed, fmt.Errorf("process %d has not ended within %v", p.Pid, stopTimeout))
		}
	}
	if err := os.Remove(pidFile); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return c.fail(exitFailed, err)
	}
	fmt.Fprintln(c.out, "Stopping zookeeper ... STOPPED")
	return exitOK
}

// stopPoll is how often stop looks whether the server is still there.
const stopPoll = 50 * time.Millisecond

// status prints the server's role.
func (c *call) status(cfg string) int {
	loaded, err := config.LoadWith(cfg, c.getenv)
	if err != nil {
		return c.fail(exitUsage, err)
	}
	answer, err := c.ask(loaded, "srvr", wordTimeout)
	if err != nil {
		return c.fail(exitFailed, fmt.Errorf("the server does not answer; it is probably not running: %w", err))
	}
	for l := range strings.Lines(answer) {
		if strings.HasPrefix(l, "Mode: ") {
			fmt.Fprint(c.out, l)
			return exitOK
		}
	}
	return c.fail(exitFailed, errors.New("the server is running but not serving: it has no quorum, or is still starting"))
}

// ask sends a four-letter word to the server that a configuration is for.
func (c *call) ask(cfg *config.Config, word string, timeout time.Duration) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	host, port := c.clientHost(cfg), clientPort(cfg, strconv.FormatUint(cfg.ZooCfg.MyID, 10))
	if secure := cfg.Clients.Secure; port == 0 && secure.Port != 0 {
		o := cfg.TLS.Client
		o.DialOnly, o.AnyServerName, o.KeyStores = true, true, keystore.Reader{} // it is ourselves
		source, err := certs.Open(o)
		if err != nil {
			return "", err
		}
		return client.FourLetterWordTLS(ctx, own(secure.Host, secure.Port), word, source.ClientConfig())
	}
	return client.FourLetterWord(ctx, own(host, cmp.Or(port, defaultClientPort)), word)
}

// clientHost is the address on which the server listens for clients; "" for all.
func (c *call) clientHost(cfg *config.Config) string {
	host := cfg.Clients.Plain.Host
	return cmp.Or(narrowed(c.restrictions(), clientAddressKey, host), host, cfg.ZooCfg.ClientInterface(cfg.ZooCfg.MyID))
}

// clientPort is the plaintext port that a configuration gives the server with that ID; 0 if it names none.
func clientPort(cfg *config.Config, id string) int {
	for _, s := range cfg.ZooCfg.Servers {
		if strconv.FormatUint(s.ID, 10) == id {
			return cmp.Or(cfg.Clients.Plain.Port, s.ClientPort)
		}
	}
	return cfg.Clients.Plain.Port
}

// own is where this machine reaches a port of its own.
func own(host string, port int) string {
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost"
	}
	return net.JoinHostPort(host, strconv.Itoa(port))
}

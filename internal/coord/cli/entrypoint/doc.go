// Package entrypoint lets the program take ZooKeeper's place in a container. Called by a name that ZooKeeper's images have, it
// does what that name does there:
//
//	zkServer.sh             ZooKeeper's script for its server                              server.go
//	zkCli.sh                ZooKeeper's shell: gopherwood zkcli
//	nc                      as much of netcat as health checks use                         nc.go
//	docker-entrypoint.sh    what the official image starts with                            official.go
//	entrypoint.sh, setup.sh, run.sh, healthcheck.sh    what Bitnami's image and chart run  bitnami.go
//	openssl, keytool        how Bitnami's chart makes key stores of certificates           keystores.go
//	docker/run, docker/configure, docker/ensure, docker/launch, zookeeper-server-start
//	                        what Confluent's image runs                                    confluent.go
//	cub, zookeeper-shell    its health checks                                              confluent_tools.go
//
// An entry point makes a zoo.cfg of the variables of its image, unless there is one, writes myid, and starts the server with
// them. It takes over no data of a ZooKeeper: the server says how that is done. All images share the rules for variables of
// another image (foreign.go), for those that restrict access (restrictions.go), and for a read-only root (readonly.go).
package entrypoint

import (
	"fmt"
	"io"
	"os"
	"path/filepath"

	"gopherwood/internal/platform/logqueue"
	"gopherwood/internal/platform/timetext"
)

// The exit codes of the names here. Those of a server are its own.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// call is the program called by one of the names.
type call struct {
	name    string
	args    []string
	getenv  func(string) string
	setenv  func(name, value string)
	environ func() []string
	in      io.Reader
	out     io.Writer
	errs    io.Writer
	// gopherwood carries out a command of the program's own and returns its exit code.
	gopherwood func(args []string) int
	// exec replaces the process by a program that is found on PATH. It returns only if that fails.
	exec func(args []string) error
	// readOnly says whether a directory is on a read-only file system.
	readOnly func(dir string) bool
	// root precedes the paths that no variable changes; it is empty outside of tests.
	root string
}

// names are what each name does. They return the exit code.
var names = map[string]func(*call) int{
	"zkServer.sh":          (*call).zkServer,
	"zkCli.sh":             (*call).zkCli,
	"nc":                   (*call).netcat,
	"docker-entrypoint.sh": (*call).official,
	"entrypoint.sh":        (*call).bitnami,
	"setup.sh":             (*call).bitnamiSetup,
	"run.sh":               (*call).bitnamiRun,
	"healthcheck.sh":       (*call).bitnamiHealth,
	"openssl":              (*call).openssl,
	"keytool":              (*call).keytool,

	// With their directory, as the names alone are too common.
	"docker/run":       (*call).confluentRun,
	"docker/configure": (*call).confluentConfigure,
	"docker/ensure":    func(*call) int { return exitOK }, // the server checks its data directory
	"docker/launch":    (*call).confluentLaunch,

	"zookeeper-server-start": (*call).confluentServerStart,
	"zookeeper-shell":        (*call).zookeeperShell,
	"cub":                    (*call).cub,
}

// Main does what the name in argv[0] stands for, and otherwise gopherwood. It returns the exit code.
func Main(argv []string, gopherwood func(args []string) int) int {
	timetext.UsePOSIXZone()
	c := &call{
		name: filepath.Base(argv[0]), args: argv[1:], getenv: os.Getenv, environ: os.Environ, in: os.Stdin,
		out: os.Stdout, errs: logqueue.Stderr, gopherwood: gopherwood, exec: replace, readOnly: isReadOnly,
		setenv: func(name, value string) { _ = os.Setenv(name, value) }, // fails only for an invalid name or a NUL
	}
	if do, ok := names[c.name]; ok {
		return do(c)
	}
	if do, ok := names[filepath.Base(filepath.Dir(argv[0]))+"/"+c.name]; ok {
		return do(c)
	}
	return gopherwood(c.args)
}

// say writes a sentence for whoever reads the container's log.
func (c *call) say(format string, args ...any) {
	fmt.Fprintf(c.errs, "%s: %s\n", c.name, fmt.Sprintf(format, args...))
}

// fail says what went wrong and returns the exit code, which is exitOK if err is nil.
func (c *call) fail(code int, err error) int {
	if err == nil {
		return exitOK
	}
	c.say("%v", err)
	return code
}

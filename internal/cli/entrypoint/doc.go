// Package entrypoint lets the program take ZooKeeper's place in a container. Called by a name that ZooKeeper's images have, it
// does what that name does there:
//
//	zkServer.sh             ZooKeeper's script for its server                              server.go
//	zkCli.sh                ZooKeeper's shell: gopherwood zkcli
//	nc                      as much of netcat as health checks use                         nc.go
//	docker-entrypoint.sh    what the official image starts with                            official.go
//	entrypoint.sh, setup.sh, run.sh, healthcheck.sh    what Bitnami's image and chart run  bitnami.go
//	openssl, keytool        how Bitnami's chart makes key stores of certificates           keystores.go
//
// An entry point makes a zoo.cfg of the variables of its image, unless there is one, writes myid, and starts the server with
// them. It takes over no data of a ZooKeeper: the server says how that is done.
package entrypoint

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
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
	environ func() []string
	in      io.Reader
	out     io.Writer
	errs    io.Writer
	// gopherwood carries out a command of the program's own and returns its exit code.
	gopherwood func(args []string) int
	// exec replaces the process by a program that is found on PATH. It returns only if that fails.
	exec func(args []string) error
}

// names are what each name does. They return the exit code.
var names = map[string]func(*call) int{
	"zkServer.sh":          (*call).zkServer,
	"zkCli.sh":             func(c *call) int { return c.gopherwood(append([]string{"zkcli"}, c.args...)) },
	"nc":                   (*call).netcat,
	"docker-entrypoint.sh": (*call).official,
	"entrypoint.sh":        (*call).bitnami,
	"setup.sh":             (*call).bitnamiSetup,
	"run.sh":               (*call).bitnamiRun,
	"healthcheck.sh":       (*call).bitnamiHealth,
	"openssl":              (*call).openssl,
	"keytool":              (*call).keytool,
}

// Main does what the name in argv[0] stands for, and otherwise gopherwood. It returns the exit code.
func Main(argv []string, gopherwood func(args []string) int) int {
	c := &call{
		name: filepath.Base(argv[0]), args: argv[1:], getenv: os.Getenv, environ: os.Environ, in: os.Stdin, out: os.Stdout, errs: os.Stderr,
		gopherwood: gopherwood, exec: replace,
	}
	if do, ok := names[c.name]; ok {
		return do(c)
	}
	return gopherwood(c.args)
}

// say writes a sentence for whoever reads the container's log.
func (c *call) say(format string, args ...any) {
	fmt.Fprintf(c.errs, "%s: %s\n", c.name, fmt.Sprintf(format, args...))
}

// fail says what went wrong and returns the exit code.
func (c *call) fail(code int, err error) int {
	c.say("%v", err)
	return code
}

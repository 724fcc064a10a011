// Package supervisor runs the servers of a local cluster as child processes, for the commands dev and ark dev.
package supervisor

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strconv"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/logqueue"
)

// MaxServers bounds a local cluster: more than this on one machine teaches nothing.
const MaxServers = 9

// Flags are those of a command that runs several servers.
type Flags struct {
	Servers  int
	Port     int
	LogLevel string
	dataDir  string
}

// Declare adds the flags to a command. port names the flag for the first port.
func (f *Flags) Declare(cmd *cobra.Command, port, portUsage string) {
	fs := cmd.Flags()
	fs.IntVar(&f.Servers, "servers", 3, "number of servers")
	fs.IntVar(&f.Port, port, 0, portUsage)
	cliutil.Range(fs, port, 0, cliutil.MaxPort)
	fs.StringVar(&f.dataDir, "data-dir", "", "directory for persistent data (default: a temporary one)")
	fs.StringVar(&f.LogLevel, "log-level", "warn", "log level of the servers: debug, info, warn or error")
}

// Check validates the flags.
func (f *Flags) Check() error {
	if f.Servers < 1 || f.Servers > MaxServers {
		return cliutil.Usagef("--servers %d is out of range; use 1 to %d", f.Servers, MaxServers)
	}
	_, err := cliutil.NewLogger(f.LogLevel, "text")
	return err
}

// dir is where the data go, and what is to be done with it in the end.
func (f *Flags) dir() (dir string, remove func(), err error) {
	if f.dataDir != "" {
		dir, err = filepath.Abs(f.dataDir)
		if err == nil {
			err = os.MkdirAll(dir, 0o755)
		}
		if err != nil {
			return "", nil, cliutil.Usagef("--data-dir: %w", err)
		}
		return dir, func() {}, nil
	}
	dir, err = os.MkdirTemp("", "gopherwood-dev-")
	if err != nil {
		return "", nil, fmt.Errorf("cannot create a temporary directory: %w; correct $TMPDIR, or use --data-dir", err)
	}
	return dir, func() {
		if err := os.RemoveAll(dir); err != nil {
			fmt.Fprintln(logqueue.Stderr, "gopherwood: the data could not be removed:", err)
		}
	}, nil
}

// IsFree reports whether a TCP port on the loopback address is free.
func IsFree(port int) bool {
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
	return err == nil && l.Close() == nil
}

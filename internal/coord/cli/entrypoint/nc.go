package entrypoint

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"github.com/spf13/pflag"
)

// netcatTimeout bounds a connection attempt where no option does.
const netcatTimeout = 10 * time.Second

// netcatOptions are those of nc that a health check has a use for.
type netcatOptions struct {
	idle  time.Duration // -w: how long a connection and a silence may last; 0: for ever
	quit  time.Duration // -q: how long after the end of standard input; negative: when the other side hangs up
	scan  bool          // -z: connect, and no more
	tell  bool          // -v
	shut  bool          // -N: pass the end of standard input on
	where string
}

var errNetcat = errors.New("this nc does what health checks need, as in: echo ruok | nc -w 2 localhost 2181, or: nc -z localhost 2181; its options are -z, -v, -n, -N, -w SECONDS and -q SECONDS")

// netcat is nc.
func (c *call) netcat() int {
	o, err := readNetcat(c.args)
	if err != nil {
		return c.fail(exitUsage, err)
	}
	conn, err := net.DialTimeout("tcp", o.where, cmp.Or(o.idle, netcatTimeout))
	if err != nil {
		if o.scan && !o.tell {
			return exitFailed
		}
		return c.fail(exitFailed, err)
	}
	defer conn.Close()
	if o.tell {
		c.say("connected to %s", o.where)
	}
	if o.scan {
		return exitOK
	}
	go o.send(conn, c.in)
	buf := make([]byte, 32<<10)
	for {
		if o.idle > 0 {
			_ = conn.SetReadDeadline(time.Now().Add(o.idle))
		}
		n, err := conn.Read(buf)
		if _, err := c.out.Write(buf[:n]); err != nil {
			return exitFailed
		}
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, net.ErrClosed), errors.Is(err, os.ErrDeadlineExceeded):
			return exitOK // as nc has it: an answer that is missing is for whoever reads it
		case err != nil:
			return c.fail(exitFailed, err)
		}
	}
}

// send passes standard input on. The connection ends by -q if the other side does not end it.
func (o *netcatOptions) send(conn net.Conn, in io.Reader) {
	_, _ = io.Copy(conn, in) // what is wrong with the connection is seen by who reads it
	if t, ok := conn.(*net.TCPConn); ok && o.shut {
		_ = t.CloseWrite()
	}
	if o.quit >= 0 {
		time.Sleep(o.quit)
		_ = conn.Close()
	}
}

// readNetcat reads the arguments. Options may stand together, as in -zv, and anywhere.
func readNetcat(args []string) (o netcatOptions, err error) {
	flags := pflag.NewFlagSet("nc", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.BoolVarP(&o.scan, "zero", "z", false, "")
	flags.BoolVarP(&o.tell, "verbose", "v", false, "")
	flags.BoolVarP(&o.shut, "shutdown", "N", false, "")
	flags.BoolP("nodns", "n", false, "") // no names are looked up for an address anyway
	idle := flags.IntP("wait", "w", 0, "")
	quit := flags.IntP("quit", "q", -1, "")
	switch err := flags.Parse(args); {
	case err != nil:
		return o, fmt.Errorf("%w; %w", err, errNetcat)
	case flags.Changed("wait") && *idle < 1:
		return o, fmt.Errorf("-w needs a number of seconds; %w", errNetcat)
	case flags.NArg() != 2:
		return o, errNetcat
	}
	o.idle, o.quit = time.Duration(*idle)*time.Second, time.Duration(*quit)*time.Second
	o.where = net.JoinHostPort(flags.Arg(0), flags.Arg(1))
	return o, nil
}

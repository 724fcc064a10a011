package bench

import (
	"bufio"
	"errors"
	"io"
	"os/exec"
	"strings"
)

// child is a server in a process of its own, as real ones are. It prints its address, and ends with its standard input.
type child struct {
	cmd   *exec.Cmd
	stdin io.Closer
	addr  string
}

func startChild(command []string) (*child, error) {
	if len(command) == 0 {
		return nil, errors.New("no command to start it")
	}
	c := &child{cmd: exec.Command(command[0], command[1:]...)}
	stdin, noInput := c.cmd.StdinPipe()
	stdout, noOutput := c.cmd.StdoutPipe()
	if err := errors.Join(noInput, noOutput); err != nil {
		return nil, err
	}
	if err := c.cmd.Start(); err != nil {
		return nil, err
	}
	c.stdin = stdin
	line, err := bufio.NewReader(stdout).ReadString('\n')
	if err != nil {
		c.stop()
		return nil, err
	}
	c.addr = strings.TrimSpace(line)
	return c, nil
}

func (c *child) stop() {
	_ = c.stdin.Close()
	_ = c.cmd.Wait()
}

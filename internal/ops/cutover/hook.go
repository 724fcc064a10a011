package cutover

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"

	"gopherwood/internal/member"
)

// ShellHook runs a command with sh and writes its output to out. It is nil for an empty command. The server is passed in
// the environment, so that no host name can become a part of the command.
func ShellHook(command string, out io.Writer) Hook {
	if command == "" {
		return nil
	}
	return func(ctx context.Context, l member.Line, env ...string) error {
		c := exec.CommandContext(ctx, "sh", "-c", command)
		c.Env = append(os.Environ(), "ZK_ID="+strconv.FormatUint(l.ID, 10), "ZK_HOST="+l.Host, "ZK_CLIENT="+l.ClientAddr())
		c.Env = append(c.Env, env...)
		c.Stdout, c.Stderr = out, out
		fmt.Fprintf(out, "server %d: %s\n", l.ID, command)
		if err := c.Run(); err != nil {
			return fmt.Errorf("%q for server %d: %w", command, l.ID, err)
		}
		return nil
	}
}

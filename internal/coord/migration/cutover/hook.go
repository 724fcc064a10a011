package cutover

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"

	"gopherwood/internal/platform/member"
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
		fmt.Fprintf(out, "server %d: %s\n", l.ID, Printable(command))
		if err := c.Run(); err != nil {
			return fmt.Errorf("%q for server %d: %w", command, l.ID, cmp.Or(ctx.Err(), err))
		}
		return nil
	}
}

// CheckShellSyntax returns a UsageError if sh can't parse the command of a flag. It runs nothing.
func CheckShellSyntax(ctx context.Context, flag, command string) error {
	if command == "" {
		return nil
	}
	if out, err := exec.CommandContext(ctx, "sh", "-n", "-c", command).CombinedOutput(); err != nil {
		return usagef("%s can't be run by sh: %s", flag, Printable(cmp.Or(string(out), err.Error())))
	}
	return nil
}

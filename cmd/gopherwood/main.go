// Command gopherwood is the whole of Gopherwood in one binary: the server, its tools, and the file system Ark.
// "gopherwood help" lists the commands.
//
// This package only assembles the commands of internal/cli, and has help, man pages and the version. Called by a name
// that ZooKeeper's images have, the binary does what that name does there (package entrypoint).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/arkcmd"
	"gopherwood/internal/cli/benchcmd"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/cluster"
	"gopherwood/internal/cli/dev"
	"gopherwood/internal/cli/entrypoint"
	"gopherwood/internal/cli/migratecmd"
	"gopherwood/internal/cli/serve"
	"gopherwood/internal/cli/shell"
	"gopherwood/internal/cli/zkcli"
)

func main() { os.Exit(entrypoint.Main(os.Args, execute)) }

// execute carries out a command line and returns the exit code.
func execute(args []string) int {
	root := newRootCmd()
	root.SetArgs(args)
	err := root.ExecuteContext(context.Background())
	if err != nil && !errors.Is(err, cliutil.ErrReported) {
		fmt.Fprintln(os.Stderr, "gopherwood: "+cliutil.Explain(err))
	}
	cliutil.EndBySignal(err)
	return cliutil.ExitCode(err)
}

// newRootCmd is the program with all its commands.
func newRootCmd() *cobra.Command {
	root := &cobra.Command{
		Use:           "gopherwood",
		Short:         "A coordination service for every ZooKeeper client, replicated with Raft",
		Version:       buildVersion().Version,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 {
				return cliutil.Usagef("there is no command %q; gopherwood help lists them", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	root.AddCommand(serve.NewCommand(), dev.NewCommand(), serve.NewSASLUserCommand(), shell.NewACLDigestCommand())
	root.AddCommand(shell.Commands()...)
	root.AddCommand(benchcmd.NewCommand(), cluster.NewCommand(), arkcmd.NewCommand(), migratecmd.NewCommand(), newVersionCmd(), zkcli.NewCommand(), newManCmd())
	fitHelp(root)
	root.InitDefaultHelpCmd() // it completes the names of commands
	for _, c := range root.Commands() {
		if c.Name() == "help" {
			c.Run, c.RunE = nil, help
		}
	}
	return root
}

// help is cobra's help command, but that it is a mistake to ask for a command that there is not.
func help(cmd *cobra.Command, args []string) error {
	about, rest, err := cmd.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return cliutil.Usagef("there is no command %q; gopherwood help lists them", strings.Join(args, " "))
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

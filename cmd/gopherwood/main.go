// Command gopherwood is the whole of Gopherwood in one program: the server, three of them for a laptop, the shell tool,
// and the load generator. "gopherwood help" lists the commands; README.md tours them.
//
//	serve      one server of an ensemble, or one alone      serve.go, settings.go, gc.go, procs.go
//	dev        three servers on this machine                dev.go
//	get …      the shell tool                               shell.go and the files of its commands
//	status     members, leader, lag                         status.go
//	top        who sends the most requests                  top.go
//	cluster    members, backups, the log, of every service that embeds replica     cluster.go and the files beside it
//	bench      load                                         bench.go
//	ark        the distributed file system                  ark.go and the files beside it
//	zkcli      ZooKeeper's own shell                        zkcli.go and the files beside it
//
// Called by a name that ZooKeeper's images have, it does what that name does there (package entrypoint).
//
// It decides nothing itself: it reads flags and files, starts packages, and turns errors into one sentence and an exit
// code (exit.go).
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/cli/entrypoint"
)

func main() { os.Exit(entrypoint.Main(os.Args, execute)) }

// execute carries out a command line and returns the exit code.
func execute(args []string) int {
	root := newRootCmd()
	root.SetArgs(args)
	err := root.ExecuteContext(context.Background())
	if err != nil && !errors.Is(err, errTold) {
		fmt.Fprintln(os.Stderr, "gopherwood: "+explain(err))
	}
	endBySignal(err)
	return exitCode(err)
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
				return usagef("there is no command %q; gopherwood help lists them", args[0])
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return usageError{err} })
	root.AddCommand(newServeCmd(), newDevCmd(), newSASLUserCmd(), newACLDigestCmd())
	root.AddCommand(shellCommands()...)
	root.AddCommand(newBenchCmd(), newClusterCmd(), newArkCmd(), newMigrateCmd(), newVersionCmd(), newZKCliCmd(), newManCmd())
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
		return usagef("there is no command %q; gopherwood help lists them", strings.Join(args, " "))
	}
	about.InitDefaultHelpFlag()
	return about.Help()
}

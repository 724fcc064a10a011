// Command gopherwood is the whole of Gopherwood in one binary: the server, its tools, and the file system Ark.
// "gopherwood help" lists the commands.
//
// This package only assembles the products' commands, and has the help and the version. Called by a name
// that ZooKeeper's images have, the binary does what that name does there (package entrypoint). It is also the
// helper that mount(8) runs for Ark.
//
// Java accepts certificates with a negative serial number, and old trust stores have some.
//
//go:debug x509negativeserial=1
package main

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"gopherwood/internal/ark/arkcmd"
	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/cli/admincmd"
	"gopherwood/internal/coord/cli/benchcmd"
	"gopherwood/internal/coord/cli/dev"
	"gopherwood/internal/coord/cli/entrypoint"
	"gopherwood/internal/coord/cli/migratecmd"
	"gopherwood/internal/coord/cli/serve"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/coord/cli/zkcli"
	"gopherwood/internal/platform/cliutil"
)

func main() {
	if code, called := arkcmd.MountHelper(os.Args, func() []*cobra.Command { return newRootCmd().Commands() }, os.Stderr); called {
		cliutil.Exit(code)
	}
	cliutil.Exit(entrypoint.Main(os.Args, execute))
}

// execute carries out a command line and returns the exit code.
func execute(args []string) int {
	root := newRootCmd()
	root.SetArgs(args)
	err := root.ExecuteContext(context.Background())
	cliutil.Report(os.Stderr, err)
	cliutil.EndBySignal(err)
	return cliutil.ExitCode(err)
}

// newRootCmd is the program with all its commands.
func newRootCmd() *cobra.Command {
	root := &cobra.Command{
		Use:           "gopherwood",
		Short:         "A ZooKeeper-compatible coordination service, replicated with Raft",
		Version:       buildVersion().Version,
		SilenceErrors: true,
		SilenceUsage:  true,
	}
	root.AddCommand(serve.NewCommand(), dev.NewCommand(), serve.NewSASLUserCommand(), shell.NewACLDigestCommand())
	root.AddCommand(append(shell.Commands(), admincmd.NewTopCommand())...)
	root.AddCommand(benchcmd.NewCommand(), clustercmd.NewCommand(admincmd.Service(), arkcmd.Service()), arkcmd.NewCommand(), migratecmd.NewCommand(), newVersionCmd(), zkcli.NewCommand())
	addHelp(root)
	checkUsage(root)
	return root
}

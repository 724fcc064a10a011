package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
)

// checkUsage makes unknown commands, malformed or repeated flags and out-of-range values usage errors, at every level.
func checkUsage(root *cobra.Command) {
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error { return cliutil.UsageError{Err: err} })
	root.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		if err := cliutil.CheckRanges(cmd.Flags()); err != nil {
			return cmd.FlagErrorFunc()(cmd, err) // lock, elect and register have their own exit code
		}
		return nil
	}
	walk(root, func(cmd *cobra.Command) {
		cmd.Flags().VisitAll(cliutil.RefuseRepeatedList)
		switch {
		case !cmd.Runnable():
			cmd.Args, cmd.RunE = noSubcommand, func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
			cmd.Flags().SetInterspersed(false) // the error is about the unknown command, not about its flags
			cmd.SuggestionsMinimumDistance = 2
		case cmd.HasParent() && cmd.Parent().Name() == "completion":
			cmd.Args = cliutil.UsageArgs(cobra.NoArgs)
		}
	})
}

// noSubcommand refuses the arguments of a command that only has subcommands: none of them has matched.
func noSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return nil
	}
	hint := ""
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 && args[0] != "" {
		hint = fmt.Sprintf(" (did you mean %s?)", strings.Join(similar, " or "))
	}
	return cliutil.Usagef(`unknown command %q%s; "%s --help" lists the commands`, args[0], hint, cmd.CommandPath())
}

// walk visits a command and all its descendants.
func walk(cmd *cobra.Command, visit func(*cobra.Command)) {
	visit(cmd)
	for _, c := range cmd.Commands() {
		walk(c, visit)
	}
}

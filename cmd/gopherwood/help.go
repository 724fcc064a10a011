package main

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/reference"
)

// sections are the headings in the lists of commands, by the parent's path.
var sections = map[string][]struct{ title, commands string }{
	"gopherwood": {
		{"Servers", "serve dev"},
		{"Znodes", "get set create delete deleteall ls du stat watch multi sync ephemerals quota zkcli"},
		{"History", "history diff undo subtree"},
		{"Coordination and service discovery", "lock elect register services"},
		{"Operations", "status top cluster migrate bench"},
		{"Security", "acl acl-digest sasl-user whoami"},
		{"File system", "ark"},
		{"Other", "version completion help"},
	},
	"gopherwood cluster": {
		{"Membership", "members add promote remove transfer"},
		{"Backup and recovery", "backup archive restore recover set-aside snapshot move-log"},
		{"Diagnostics", "doctor check-restart log log-level"},
		{"Clients", "sessions end-session block unblock rebalance"},
	},
	"gopherwood migrate": {
		{"Live migration", "check status switch back finish"},
		{"Offline migration", "import export install"},
	},
	"gopherwood ark": {
		{"Servers", "serve dev"},
		{"Files", "mount agent put get cat ls stat cp mv rm mkdir chmod chown"},
		{"Operations", "status fsck bench promote recover"},
		{"Scaling and data movement", "drain remove rebalance maintenance config"},
		{"Sharing", "trash snapshot cache quota certs clients evict deny"},
	},
}

// addHelp adds the commands help and completion, and gives all commands their sections and examples.
func addHelp(root *cobra.Command) {
	root.SetHelpFunc(func(cmd *cobra.Command, _ []string) {
		out := cmd.OutOrStdout()
		_, _ = io.WriteString(out, reference.Help(cmd, cliutil.TerminalWidth(out))) // a help function cannot fail
	})
	root.InitDefaultHelpCmd() // it completes the names of commands
	root.InitDefaultCompletionCmd()
	root.InitDefaultVersionFlag()
	root.Flags().Lookup("version").Usage = "print the version"
	walk(root, func(cmd *cobra.Command) {
		cmd.Example = exampleOf(cmd)
		addSections(cmd)
		switch {
		case cmd.Name() == "help":
			cmd.Use, cmd.Short, cmd.Long, cmd.Run, cmd.RunE = "help [COMMAND]", "Show the help of a command", "", nil, help
		case strings.HasPrefix(cmd.CommandPath(), "gopherwood completion"):
			cmd.Short, cmd.Long = strings.Replace(cmd.Short, "the autocompletion", "the completion", 1), ""
		}
	})
}

func addSections(parent *cobra.Command) {
	for _, s := range sections[parent.CommandPath()] {
		parent.AddGroup(&cobra.Group{ID: s.title, Title: s.title})
		for _, c := range parent.Commands() {
			if slices.Contains(strings.Fields(s.commands), c.Name()) {
				c.GroupID = s.title
			}
		}
	}
}

// exampleOf returns a command's examples, indented. A group without any has those of its first command.
func exampleOf(cmd *cobra.Command) string {
	text := strings.TrimSpace(examples[cmd.CommandPath()])
	if text == "" && cmd.HasSubCommands() {
		return exampleOf(cmd.Commands()[0])
	}
	return "  " + strings.ReplaceAll(text, "\n", "\n  ")
}

// help is cobra's help command, except that an unknown command is an error.
func help(cmd *cobra.Command, args []string) error {
	about, rest, err := cmd.Root().Find(args)
	if err != nil || len(rest) > 0 {
		return cliutil.Usagef(`unknown command %q; "gopherwood help" lists the commands`, strings.Join(args, " "))
	}
	return about.Help()
}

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

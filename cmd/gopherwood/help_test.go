package main

import (
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/reference"
)

// withoutDefaults clears the variables that change the defaults of flags.
func withoutDefaults(t *testing.T) {
	for _, name := range []string{cliutil.ServerVariable, cliutil.AdminVariable, cliutil.ArkVariable} {
		t.Setenv(name, "")
	}
}

func TestHelpLayout(t *testing.T) {
	const maxListed = 13 // commands or flags under one heading
	withoutDefaults(t)
	walk(newRootCmd(), func(cmd *cobra.Command) {
		if cmd.Hidden {
			return
		}
		var out strings.Builder
		cmd.SetOut(&out)
		if err := cmd.Help(); err != nil || !strings.Contains(out.String(), "\nExamples:\n  ") || cmd.Example == "  " {
			t.Errorf("%s has no example; add one to examples.go (%v)", cmd.CommandPath(), err)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if utf8.RuneCountInString(line) > reference.HelpColumns || strings.Contains(line, "\t") {
				t.Errorf("%s: the line is too long, or has a tab: %s", cmd.CommandPath(), line)
			}
		}
		for _, g := range cliutil.FlagGroups(cmd.Flags()) {
			if len(g.Flags) > maxListed {
				t.Errorf("%s has %d under %q; split them with cliutil.GroupFlags", cmd.CommandPath(), len(g.Flags), g.Title)
			}
		}
		if p := cmd.Parent(); p != nil && cmd.GroupID == "" && (len(p.Groups()) > 0 || len(p.Commands()) > maxListed) {
			t.Errorf("%s is in no section; add it to sections in help.go", cmd.CommandPath())
		}
	})
}

// TestExamples: each example has valid flags, values and arguments, and one of a command's examples runs that command.
func TestExamples(t *testing.T) {
	for path, script := range examples {
		shown := false
		for _, args := range invocations(script) {
			ran, err := dryRun(args...)
			if err != nil {
				t.Errorf("gopherwood %s: %v", strings.Join(args, " "), err)
			}
			shown = shown || strings.HasPrefix(ran+" ", path+" ")
		}
		if !shown {
			t.Errorf("no example of %s runs it", path)
		}
	}
}

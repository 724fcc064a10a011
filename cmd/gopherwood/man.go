package main

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/reference"
)

// newManCmd makes the manual pages for packages. Cobra has a generator, too, but reads the texts of commands as
// Markdown, which loses their <, * and _.
func newManCmd() *cobra.Command {
	return &cobra.Command{
		Use:    "man DIR",
		Short:  "Write a man page for each command into a directory",
		Hidden: true,
		Args:   cliutil.UsageArgs(cobra.ExactArgs(1)),
		RunE:   func(cmd *cobra.Command, args []string) error { return writeManual(cmd.Root(), args[0]) },
	}
}

// writeManual writes the pages of a command and of all below it.
func writeManual(root *cobra.Command, folder string) (err error) {
	walk(root, func(cmd *cobra.Command) {
		if err == nil && cmd.IsAvailableCommand() {
			cmd.InitDefaultHelpFlag()
			err = os.WriteFile(filepath.Join(folder, manName(cmd)+".1"), []byte(manPage(cmd)), 0o644)
		}
	})
	return err
}

func manName(cmd *cobra.Command) string { return strings.ReplaceAll(cmd.CommandPath(), " ", "-") }

// manPage is the help of a command in the language of man(7).
func manPage(cmd *cobra.Command) string {
	var b strings.Builder
	build := buildVersion()
	fmt.Fprintf(&b, ".TH %q 1 %q %q\n", strings.ToUpper(manName(cmd)), build.Day, "Gopherwood "+build.Version)
	b.WriteString(".ds AD l\n.ad l\n") // ragged right: a line with one long value cannot be justified
	fmt.Fprintf(&b, ".SH NAME\n%s \\- %s\n", roff(manName(cmd)), roff(cmd.Short))
	fmt.Fprintf(&b, ".SH SYNOPSIS\n%s\n", roff(cmd.UseLine()))
	fmt.Fprintf(&b, ".SH DESCRIPTION\n%s", manText(cmp.Or(cmd.Long, cmd.Short)))
	if cmd.Example != "" {
		fmt.Fprintf(&b, ".SH EXAMPLES\n%s", manText(cmd.Example))
	}
	if cmd.HasAvailableLocalFlags() {
		b.WriteString(".SH OPTIONS\n")
		cmd.LocalFlags().VisitAll(func(f *pflag.Flag) { b.WriteString(manFlag(f)) })
	}
	var others []string
	if cmd.HasParent() {
		others = append(others, roff(manName(cmd.Parent()))+"(1)")
	}
	for _, c := range cmd.Commands() {
		if c.IsAvailableCommand() {
			others = append(others, roff(manName(c))+"(1): "+roff(c.Short))
		}
	}
	if len(others) > 0 {
		fmt.Fprintf(&b, ".SH SEE ALSO\n%s\n", strings.Join(others, "\n.br\n"))
	}
	return b.String()
}

// manFlag is a flag, what it takes, and what it is for.
func manFlag(f *pflag.Flag) string {
	if f.Hidden {
		return ""
	}
	return fmt.Sprintf(".TP\n\\fB%s\\fR\n%s\n", roff(reference.FlagSyntax(f)), roff(reference.FlagUsage(f)))
}

// manText keeps paragraphs, and indented lines as they are.
func manText(text string) string {
	var b strings.Builder
	asIs := false
	for line := range strings.Lines(strings.TrimRight(text, "\n") + "\n") {
		indented := strings.HasPrefix(line, " ") || strings.HasPrefix(line, "\t")
		switch {
		case line == "\n" && !asIs:
			b.WriteString(".PP\n")
			continue
		case indented && !asIs:
			b.WriteString(".PP\n.nf\n")
		case !indented && asIs && line != "\n":
			b.WriteString(".fi\n.PP\n")
		}
		asIs = indented || asIs && line == "\n"
		b.WriteString(roff(strings.TrimSuffix(line, "\n")) + "\n")
	}
	if asIs {
		b.WriteString(".fi\n")
	}
	return b.String()
}

// roff escapes what means something else in man(7).
func roff(line string) string {
	line = strings.NewReplacer(`\`, `\e`, "-", `\-`, "\n", " ").Replace(line)
	if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
		line = `\&` + line
	}
	return line
}

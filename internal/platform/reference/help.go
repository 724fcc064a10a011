package reference

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
)

// Help is the text of a command's --help for a terminal of the given width; 0 if it is unknown.
func Help(cmd *cobra.Command, columns int) string {
	h := &helpText{width: min(max(cmp.Or(columns, HelpColumns), minHelpColumns), HelpColumns)}
	for _, paragraph := range Paragraphs(Description(cmd)) {
		if !IsPreformatted(paragraph) {
			paragraph = strings.Join(Fill(paragraph, h.width), "\n")
		}
		h.WriteString(paragraph + "\n\n")
	}
	fmt.Fprintf(h, "Usage:\n  %s\n", strings.Join(UsageLines(cmd), "\n  "))
	if len(cmd.Aliases) > 0 {
		fmt.Fprintf(h, "\nAliases:\n  %s\n", strings.Join(cmd.Aliases, ", "))
	}
	if cmd.HasExample() {
		fmt.Fprintf(h, "\nExamples:\n%s\n", cmd.Example)
	}
	for _, g := range CommandGroups(cmd) {
		h.list(g.Title, lists.Map(g.Commands, func(c *cobra.Command) [2]string { return [2]string{c.Name(), c.Short} }))
	}
	for _, g := range cliutil.FlagGroups(cmd.Flags()) {
		rows := lists.Map(g.Flags, func(f *pflag.Flag) [2]string { return [2]string{FlagSyntax(f), FlagUsage(f)} })
		h.list(g.Title, rows)
	}
	if !cmd.HasParent() {
		fmt.Fprintf(h, "\n%s\n", cliutil.GrammarHelp)
	}
	if cmd.HasAvailableSubCommands() {
		fmt.Fprintf(h, "\nRun \"%s COMMAND --help\" for details.\n", cmd.CommandPath())
	}
	return h.String()
}

type helpText struct {
	strings.Builder
	width int
}

// list adds a section of terms with their descriptions beside them.
func (h *helpText) list(title string, rows [][2]string) {
	left := 0
	for _, row := range rows {
		left = max(left, min(len(row[0]), maxTermColumns, h.width/3))
	}
	fmt.Fprintf(h, "\n%s:\n", title)
	for _, row := range rows {
		term := row[0]
		if len(term) > left {
			fmt.Fprintf(h, "  %s\n", term)
			term = ""
		}
		for _, line := range Fill(row[1], h.width-left-len("    ")) {
			fmt.Fprintf(h, "  %-*s  %s\n", left, term, line)
			term = ""
		}
	}
}

// Description returns a command's long text, or else its summary.
func Description(cmd *cobra.Command) string { return cmp.Or(cmd.Long, cmd.Short+".") }

// UsageLines returns the forms in which a command can be called.
func UsageLines(cmd *cobra.Command) (lines []string) {
	if !cmd.HasAvailableSubCommands() || strings.Contains(cmd.Use, " ") {
		line := strings.TrimSuffix(cmd.UseLine(), " [flags]")
		if len(cliutil.FlagGroups(cmd.Flags())) > 0 { // before the arguments, which may end with another command line
			line = strings.Replace(line, cmd.CommandPath(), cmd.CommandPath()+" [flags]", 1)
		}
		lines = append(lines, line)
	}
	if cmd.HasAvailableSubCommands() {
		lines = append(lines, cmd.CommandPath()+" COMMAND")
	}
	return lines
}

// CommandGroup is a section in a list of subcommands.
type CommandGroup struct {
	Title    string
	Commands []*cobra.Command
}

// CommandGroups returns the visible subcommands. Those without a group come last, under "Commands".
func CommandGroups(cmd *cobra.Command) (groups []CommandGroup) {
	for _, g := range slices.Concat(cmd.Groups(), []*cobra.Group{{Title: "Commands"}}) {
		commands := slices.DeleteFunc(slices.Clone(cmd.Commands()), func(c *cobra.Command) bool { return c.Hidden || c.GroupID != g.ID })
		if len(commands) > 0 {
			groups = append(groups, CommandGroup{g.Title, commands})
		}
	}
	return groups
}

// FlagSyntax is a flag's names and the type of its value, as in "-n, --count int".
func FlagSyntax(f *pflag.Flag) string {
	syntax := "--" + f.Name
	if f.Shorthand != "" {
		syntax = "-" + f.Shorthand + ", " + syntax
	}
	switch kind := f.Value.Type(); {
	case kind == "bool":
		return syntax
	case strings.HasSuffix(kind, "Slice"):
		return syntax + " list"
	case strings.HasPrefix(strings.TrimPrefix(kind, "u"), "int"):
		return syntax + " int"
	default:
		return syntax + " " + strings.TrimSuffix(strings.TrimSuffix(kind, "Array"), "64")
	}
}

// FlagDefault is "" for a zero value.
func FlagDefault(f *pflag.Flag) string {
	if slices.Contains([]string{"false", "0", "0s", "[]"}, f.DefValue) {
		return ""
	}
	if _, isList := f.Value.(pflag.SliceValue); isList {
		return strings.Trim(f.DefValue, "[]")
	}
	return f.DefValue
}

// FlagUsage is what a flag is for, and its default.
func FlagUsage(f *pflag.Flag) string {
	if value := FlagDefault(f); value != "" {
		return f.Usage + " (default: " + value + ")"
	}
	return f.Usage
}

package referencetest

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/reference"
)

// Commands is the page cli.md.
func Commands(root *cobra.Command) string {
	p := &commandPage{page: newPage("Command-line reference", "the commands that cmd/gopherwood assembles"), listed: map[string]*cobra.Command{}}
	p.prose("This page has the same text as `gopherwood COMMAND --help`. " +
		"Boolean flags that default to true are turned off with `--flag=false`. " +
		"The [configuration reference](configuration.md) lists `zoo.cfg` keys and environment variables.")
	p.block("text", cliutil.GrammarHelp)
	p.subcommands(root)
	return p.String()
}

type commandPage struct {
	*page
	listed map[string]*cobra.Command // by the text of a group of flags: the first command that has it
}

func link(text string, to *cobra.Command) string {
	return fmt.Sprintf("[`%s`](#%s)", text, strings.ReplaceAll(to.CommandPath(), " ", "-"))
}

// subcommands adds an index of a command's subcommands, and then a section for each.
func (p *commandPage) subcommands(parent *cobra.Command) {
	groups := reference.CommandGroups(parent)
	for _, g := range groups {
		p.table(g.Title, "Description")
		for _, c := range g.Commands {
			p.row(link(c.Name(), c), markdown(c.Short))
		}
	}
	for _, g := range groups {
		for _, c := range g.Commands {
			p.command(c)
		}
	}
}

func (p *commandPage) command(cmd *cobra.Command) {
	p.heading(1+strings.Count(cmd.CommandPath(), " "), cmd.CommandPath())
	p.block("text", strings.Join(reference.UsageLines(cmd), "\n"))
	for _, paragraph := range reference.Paragraphs(reference.Description(cmd)) {
		if reference.IsPreformatted(paragraph) {
			p.block("text", paragraph)
		} else {
			p.prose(markdown(paragraph))
		}
	}
	if len(cmd.Aliases) > 0 {
		p.prose("Alias: " + code(strings.Join(cmd.Aliases, ", ")) + ".")
	}
	p.block("sh", cmd.Example)
	p.flags(cmd)
	p.subcommands(cmd)
}

// flags adds a table for each group of flags, or a link if an earlier command has the same group.
func (p *commandPage) flags(cmd *cobra.Command) {
	var shared []string
	for _, g := range cliutil.FlagGroups(cmd.Flags()) {
		table := &page{}
		table.table(g.Title, "Default", "Description")
		for _, f := range g.Flags {
			table.row(code(reference.FlagSyntax(f)), code(reference.FlagDefault(f)), markdown(f.Usage))
		}
		if first := p.listed[table.String()]; first != nil && g.Title != "Flags" {
			shared = append(shared, fmt.Sprintf("%s: as for %s.", g.Title, link(strings.Join(slices.Delete(strings.Fields(first.CommandPath()), 0, 1), " "), first)))
			continue
		}
		p.listed[table.String()] = cmd
		p.WriteString(table.String())
	}
	if len(shared) > 0 {
		fmt.Fprintf(p, "\n%s\n", strings.Join(shared, "\n"))
	}
}

package cliutil

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/spf13/pflag"
)

// groupAnnotation marks a flag with its group's title and its position among the grouped flags.
const groupAnnotation = "gopherwood_group"

// FlagGroup is a section of a command's help.
type FlagGroup struct {
	Title string
	Flags []*pflag.Flag
}

// GroupFlags lists the named flags under a title in the help. Groups and flags appear in the order of the calls.
func GroupFlags(f *pflag.FlagSet, title string, names ...string) {
	next := 0
	f.VisitAll(func(flag *pflag.Flag) { next = max(next, position(flag)+1) })
	for i, name := range names {
		annotate(f, name, groupAnnotation, title, strconv.Itoa(next+i))
	}
}

// annotate panics if there is no such flag, which is a bug that every invocation shows.
func annotate(f *pflag.FlagSet, name, key string, values ...string) {
	if err := f.SetAnnotation(name, key, values); err != nil {
		panic(err)
	}
}

// position is -1 for a flag without a group.
func position(f *pflag.Flag) int {
	group := f.Annotations[groupAnnotation]
	if group == nil {
		return -1
	}
	n, _ := strconv.Atoi(group[1]) // GroupFlags wrote it
	return n
}

// FlagGroups returns the visible flags other than --help. Those without a group come first, under "Flags".
func FlagGroups(f *pflag.FlagSet) (groups []FlagGroup) {
	var flags []*pflag.Flag
	f.VisitAll(func(flag *pflag.Flag) {
		if !flag.Hidden && flag.Name != "help" {
			flags = append(flags, flag)
		}
	})
	slices.SortStableFunc(flags, func(a, b *pflag.Flag) int { return cmp.Compare(position(a), position(b)) })
	for _, flag := range flags {
		title := "Flags"
		if group := flag.Annotations[groupAnnotation]; group != nil {
			title = group[0] + " flags"
		}
		i := slices.IndexFunc(groups, func(g FlagGroup) bool { return g.Title == title })
		if i < 0 {
			i, groups = len(groups), append(groups, FlagGroup{Title: title})
		}
		groups[i].Flags = append(groups[i].Flags, flag)
	}
	return groups
}

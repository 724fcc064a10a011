package cliutil

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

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

// rangeAnnotation marks a flag with its minimum and, if it has one, its maximum.
const rangeAnnotation = "gopherwood_range"

// Range declares the values that a flag accepts. CheckRanges enforces it.
func Range[T int | time.Duration](f *pflag.FlagSet, name string, low, high T) {
	annotate(f, name, rangeAnnotation, fmt.Sprint(low), fmt.Sprint(high))
}

// AtLeast is Range without a maximum.
func AtLeast[T int | time.Duration](f *pflag.FlagSet, name string, low T) {
	annotate(f, name, rangeAnnotation, fmt.Sprint(low))
}

// HasRange reports whether Range or AtLeast was called for a flag.
func HasRange(f *pflag.Flag) bool { return f.Annotations[rangeAnnotation] != nil }

// CheckRanges returns a usage error for a flag that was set to a value outside its range.
func CheckRanges(flags *pflag.FlagSet) (err error) {
	flags.Visit(func(f *pflag.Flag) {
		if err == nil && HasRange(f) {
			err = checkRange(f)
		}
	})
	return err
}

func checkRange(f *pflag.Flag) error {
	values, bounds := []string{f.Value.String()}, f.Annotations[rangeAnnotation]
	if list, ok := f.Value.(pflag.SliceValue); ok {
		values = list.GetSlice()
	}
	for _, value := range values {
		n := magnitude(value)
		switch {
		case len(bounds) == 1 && n < magnitude(bounds[0]):
			return Usagef("--%s %s is out of range; use %s or more", f.Name, value, bounds[0])
		case len(bounds) == 2 && !(n >= magnitude(bounds[0]) && n <= magnitude(bounds[1])): // NaN is outside
			return Usagef("--%s %s is out of range; use %s to %s", f.Name, value, bounds[0], bounds[1])
		}
	}
	return nil
}

// magnitude is the value of a formatted number or duration.
func magnitude(text string) float64 {
	if d, err := time.ParseDuration(text); err == nil {
		return float64(d)
	}
	n, _ := strconv.ParseFloat(text, 64) // the flag has parsed it
	return n
}

// listFlags are the names of the flags that take a comma-separated list as one string.
var listFlags = []string{
	"acl", "admin", "admin-hosts", "dns-zone", "follow", "from", "gone", "masters", "names", "options", "peers",
	"server", "servers",
}

// RefuseRepeatedList makes a list flag refuse a second value, which would replace the first. It leaves other flags
// alone, including those that collect their values.
func RefuseRepeatedList(f *pflag.Flag) {
	if f.Value.Type() == "string" && slices.Contains(listFlags, f.Name) {
		f.Value = &onceValue{Value: f.Value}
	}
}

type onceValue struct {
	pflag.Value
	given bool
}

func (v *onceValue) Set(text string) error {
	if v.given && text != v.String() {
		return errors.New("the flag is repeated; give it once, with commas between the items")
	}
	v.given = true
	return v.Value.Set(text)
}

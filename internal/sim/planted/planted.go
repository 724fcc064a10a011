// Package planted holds deliberate bugs that the simulators must find, because a simulator that finds nothing may be
// blind.
//
// The product's source contains none of them. Each bug is a list of substitutions in a file of the directory bugs:
//
//	# A command after a gap is applied.
//	bug origin-gap
//	in internal/engine/node/apply.go
//	- s.first > want
//	+ s.first > want && !$bug
//
// The text after "-" must occur exactly once in the file, whatever the white space, and the text after "+" replaces it.
// Either may take several lines. $bug is true while that bug is planted, so one build serves for all of them:
//
//	go test -tags planted -overlay "$(go run ./scripts/planted-overlay)" -run Planted ./internal/sim
//
// When a change to the product makes TestSubstitutionsApply fail, edit the substitution so that it has the same effect.
package planted

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// overlaid is true in a build with the overlay, which replaces this declaration.
const overlaid = false

// current is the name of the planted bug, or empty.
var current string

// On reports whether a bug is planted. The overlay replaces $bug with a call of it.
func On(name string) bool { return name == current }

// Plant enables one bug and disables any other. The empty name disables all. No simulation may be running.
func Plant(name string) error {
	switch {
	case name == "":
	case !slices.Contains(Names(), name):
		return fmt.Errorf("unknown bug %q; the bugs are %s", name, strings.Join(Names(), ", "))
	case !overlaid:
		return errors.New(`this build has no bugs to plant; build it with -overlay "$(go run ./scripts/planted-overlay)"`)
	}
	current = name
	return nil
}

// T is the part of testing.T that During uses.
type T interface {
	Cleanup(func())
	Fatal(...any)
}

// During plants a bug until the test ends.
func During(t T, name string) {
	if err := Plant(name); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { current = "" })
}

// Names lists the bugs of some groups, or of all if none is given. A group is a file of the directory bugs, without
// its extension. Names panics if a group has no bugs, so that no test passes by checking nothing.
func Names(groups ...string) []string {
	var names []string
	for _, b := range bugs() {
		if len(groups) == 0 || slices.Contains(groups, b.group) {
			names = append(names, b.name)
		}
	}
	for _, group := range groups {
		if !slices.ContainsFunc(bugs(), func(b bug) bool { return b.group == group }) {
			panic("planted: unknown group " + group)
		}
	}
	return names
}

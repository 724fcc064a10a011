package main

import (
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"time"
)

// tier is a list of stages, in the order in which they start.
type tier struct {
	name   string
	stages []stage
	slots  map[pool]int  // how many stages of a pool run at once
	limit  time.Duration // of one stage
	// release refuses a modified tree, and does not accept a stage that passed only on a retry.
	release bool
}

// pool says what a stage may share the machine with. Stages of different pools run side by side.
type pool int

const (
	alone      pool = iota // nothing else runs
	waiting                // mostly waits, for servers or downloads
	background             // does not depend on real time, and runs at a low priority
)

// stage is a row of the table.
type stage struct {
	name    string
	minutes int // the expected duration on two cores
	// limit replaces the tier's, for a test whose point is its duration.
	limit time.Duration
	pool  pool
	// run is a shell command. Its environment has TESTS and SKIP as regular expressions, START and SEEDS, and RESULTS,
	// a directory that the stages of one revision share.
	run   string
	needs string // root, history (a complete clone), devices and programs that the command cannot install
	after string // the stages that have to pass first, written as for STAGES
	tests string // patterns for the names of Go tests; each must match one that passes
	skip  string // patterns for the Go tests to leave out
	// seeds is how many seeds the stage uses, starting at offset from the revision's first seed.
	seeds, offset uint64
}

// named reports whether one of the names is the stage's, or a part of it that ends before a hyphen.
func (s stage) named(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(s.name+"-", name+"-") })
}

func (s stage) dependsOn(other stage) bool {
	return s.name != other.name && other.named(strings.Fields(s.after)...)
}

// missing returns the first of the stage's needs that this machine lacks, or "".
func (s stage) missing() string {
	for need := range strings.FieldsSeq(s.needs) {
		switch {
		case need == "root":
			if os.Geteuid() != 0 {
				return "root"
			}
		case need == "history":
			if shallow, err := git("rev-parse", "--is-shallow-repository"); err != nil || shallow != "false" {
				return "the released commits; use a git clone, or run git fetch --unshallow"
			}
		case strings.HasPrefix(need, "/"):
			if _, err := os.Stat(need); err != nil {
				return need
			}
		default:
			if _, err := exec.LookPath(need); err != nil {
				return need + " is not in PATH"
			}
		}
	}
	return ""
}

// validate refuses a table with which a run could hang, or mix up results.
func (t tier) validate() error {
	for i, s := range t.stages {
		if slices.ContainsFunc(t.stages[:i], func(other stage) bool { return other.name == s.name }) {
			return fmt.Errorf("table.go has two stages named %s", s.name)
		}
		for name := range strings.FieldsSeq(s.after) {
			named := func(other stage) bool { return other.named(name) }
			if !slices.ContainsFunc(t.stages[:i], named) || slices.ContainsFunc(t.stages[i:], named) {
				return fmt.Errorf("table.go has to list %s before %s, which runs after it", name, s.name)
			}
		}
	}
	return nil
}

// selection returns the named stages and those that they depend on, or all if there are no names.
func (t tier) selection(names []string) (selected []stage, err error) {
	for _, name := range names {
		if !slices.ContainsFunc(t.stages, func(s stage) bool { return s.named(name) }) {
			return nil, fmt.Errorf("no stage is named %q; make %s LIST=1 lists them", name, t.name)
		}
	}
	for _, s := range slices.Backward(t.stages) {
		needed := slices.ContainsFunc(selected, func(later stage) bool { return later.dependsOn(s) })
		if len(names) == 0 || s.named(names...) || needed {
			selected = append(selected, s)
		}
	}
	slices.Reverse(selected)
	return selected, t.validate()
}

// anchored turns patterns such as "TestFault.* TestUpgrade/0.2.0" into an expression for go test's -run and -skip.
func anchored(patterns string) string {
	var all []string
	for pattern := range strings.FieldsSeq(patterns) {
		all = append(all, "^"+strings.ReplaceAll(pattern, "/", "$/^")+"$")
	}
	return strings.Join(all, "|")
}

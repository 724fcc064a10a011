package main

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/coord/cli/clitest"
	"gopherwood/internal/platform/test/testenv"
	"gopherwood/zk"
)

var undoSeeds = flag.Uint64("undo.seeds", 25, "how many incidents TestSuggestedUndoRestoresOrNamesEverything runs")

var (
	undoLine = regexp.MustCompile(`(?m)^  gopherwood (undo .*?)( +#.*)?$`)
	copyName = regexp.MustCompile(`-restored-0x\w+|/?~0x\w+$`)
)

func TestSuggestedUndoRestoresOrNamesEverything(t *testing.T) {
	s := newHistoryServer(t)
	seeds := []uint64{77, 129, 319} // regressions that the first seeds miss
	for seed := range testenv.Size(3, *undoSeeds) {
		seeds = append(seeds, seed)
	}
	slices.Sort(seeds)
	for _, seed := range slices.Compact(seeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			in := newIncident(t, s.client, seed)
			in.happen()
			in.checkUndo()
		})
	}
}

func (in *incident) checkUndo() {
	t, before := in.t, in.read()
	var named, intoCommands []string
	for _, m := range undoLine.FindAllStringSubmatch(in.command("history -R "+in.root).out, -1) {
		lost := in.lostBy(strings.TrimSuffix(m[1], " --apply"))
		o := in.command(m[1])
		if (o.code != 0) != (len(lost) > 0) {
			t.Fatalf("%s: exit code %d, and the plan names %v as lost", m[1], o.code, lost)
		}
		if o.code != 0 {
			named, intoCommands = append(named, lost...), append(intoCommands, suggested(t, o.out))
		}
	}
	for _, n := range in.missing(before) {
		if !slices.Contains(named, n.path) {
			t.Fatalf("%v is neither restored nor named", n)
		}
	}

	restoreElsewhere := func() map[string]storedZnode {
		for _, line := range intoCommands {
			if o := in.command(line); o.code != 0 {
				t.Fatalf("%s: exit code %d", line, o.code)
			}
		}
		return in.read()
	}
	after := restoreElsewhere()
	if missing := in.missing(before); len(missing) > 0 {
		t.Fatalf("--into has not restored %v", missing)
	}
	if !maps.Equal(restoreElsewhere(), after) {
		t.Fatal("repeating --into has changed the tree")
	}
	for path, was := range before {
		if after[path] != was {
			t.Errorf("%s was %v before the undo, and is %v", path, was, after[path])
		}
	}
}

func (in *incident) command(line string) outcome {
	o := run(in.t.Context(), "", append(invocations("gopherwood " + line)[0], "--timeout", clitest.Patience.String())...)
	if !strings.HasSuffix(line, "--json") {
		in.story = append(in.story, "$ "+line, o.out+o.err)
	}
	return o
}

// lostBy lists the paths that an undo's plan says it can't restore.
func (in *incident) lostBy(undo string) (paths []string) {
	var plan struct {
		Skipped []struct {
			Path string
			Lost bool
		}
	}
	in.must(json.Unmarshal([]byte(in.command(undo+" --json").out), &plan))
	for _, s := range plan.Skipped {
		if s.Lost {
			paths = append(paths, s.Path)
		}
	}
	return paths
}

type storedZnode struct {
	data         string
	czxid, mzxid int64
}

// read returns the incident's znodes and the copies beside them.
func (in *incident) read() map[string]storedZnode {
	all := map[string]storedZnode{}
	for todo := []string{zk.Parent(in.root)}; len(todo) > 0; todo = todo[1:] {
		data, stat, err := in.other.Get(in.t.Context(), todo[0])
		in.must(err)
		all[todo[0]] = storedZnode{string(data), stat.Czxid, stat.Mzxid}
		children, _, err := in.other.Children(in.t.Context(), todo[0])
		in.must(err)
		for _, name := range children {
			todo = append(todo, todo[0]+"/"+name)
		}
	}
	return all
}

// missing lists the deleted znodes that are back neither in place nor as a copy. Each needs a new znode of its own.
func (in *incident) missing(before map[string]storedZnode) (missing []znode) {
	restored := map[znode]int{}
	for path, n := range in.read() {
		if _, existed := before[path]; !existed {
			restored[znode{path: copyName.ReplaceAllString(path, ""), data: n.data}]++
		}
	}
	for _, n := range in.deleted {
		key := znode{path: n.path, data: n.data}
		if restored[key]--; restored[key] < 0 {
			missing = append(missing, n)
		}
	}
	return missing
}

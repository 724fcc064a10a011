package main

import (
	"cmp"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

// matches returns the first group of each match in the files of the repository that the patterns name.
func matches(t *testing.T, expression string, patterns ...string) (all []string) {
	t.Helper()
	for _, pattern := range patterns {
		files, err := fs.Glob(os.DirFS("../.."), pattern)
		must(t, err)
		for _, file := range files {
			for _, m := range regexp.MustCompile(expression).FindAllStringSubmatch(read(t, filepath.Join("../..", file)), -1) {
				all = append(all, strings.Fields(m[1])...)
			}
		}
	}
	if len(all) == 0 {
		t.Fatalf("nothing in %s matches %s", patterns, expression)
	}
	return all
}

func TestTableIsConsistent(t *testing.T) {
	tests := matches(t, `(?m)^func (Test\w+)`, "e2e/*_test.go", "e2e/*/*_test.go")
	for _, tier := range tiers() {
		must(t, tier.validate())
		for _, s := range tier.stages {
			if s.minutes < 1 || time.Duration(s.minutes)*time.Minute > cmp.Or(s.limit, stageLimit)*3/4 {
				t.Errorf("%s expects %d minutes; split it", s.name, s.minutes)
			}
			for pattern := range strings.FieldsSeq(s.tests + " " + s.skip) {
				top, _, _ := strings.Cut(pattern, "/")
				if !slices.ContainsFunc(tests, regexp.MustCompile(anchored(top)).MatchString) {
					t.Errorf("%s: no test matches %s", s.name, pattern)
				}
			}
		}
	}
}

func TestTiersRunEveryTarget(t *testing.T) {
	const documented = `(?m)^([a-z0-9-]+):.*## `
	wanted := map[string][]string{
		"ci": slices.Concat(matches(t, documented, "scripts/make/checks.mk"),
			matches(t, `(?m)^check:([^#\n]*)`, "scripts/make/*.mk", "*/*.mk")),
		"qualify": slices.Concat(matches(t, documented, "scripts/make/long.mk"),
			matches(t, `(?m)^(?:sim-ark|race):([^#\n]*)`, "scripts/make/long.mk"),
			matches(t, `(?m)^(\w+-(?:test|lint)):`, "*/*.mk")),
	}
	exempt := strings.Fields("fmt check race e2e sim-ark fuzz-keep") // in make test, groups of others, or no test
	for _, tier := range tiers() {
		for _, target := range wanted[tier.name] {
			runs := func(s stage) bool { return slices.Contains(strings.Fields(s.run), target) }
			if !slices.ContainsFunc(tier.stages, runs) && !slices.Contains(exempt, target) {
				t.Errorf("no stage of make %s runs make %s", tier.name, target)
			}
		}
	}
}

func TestQualifyRunsWhatCIShortens(t *testing.T) {
	ci, qualify := tiers()[0], tiers()[1]
	shortened := 0
	for _, s := range ci.stages {
		if !strings.Contains(s.run, " SHORT=1") {
			continue
		}
		shortened++
		s.run = strings.Replace(s.run, " SHORT=1", "", 1)
		if !slices.Contains(qualify.stages, s) {
			t.Errorf("no stage of make qualify runs %s without -short", s.name)
		}
	}
	if shortened == 0 {
		t.Error("no stage of make ci has SHORT=1")
	}
}

func TestWorkflowsRunEveryStage(t *testing.T) {
	for _, tier := range tiers() {
		selected, err := tier.selection(matches(t, `(?m)- stages: (.*)`, ".github/workflows/"+tier.name+".yml"))
		must(t, err)
		for _, s := range tier.stages {
			if !slices.Contains(selected, s) {
				t.Errorf("no job of %s.yml runs %s", tier.name, s.name)
			}
		}
	}
}

func TestEachTestIsInOnePart(t *testing.T) {
	parts := byTest(stage{name: "all", skip: "TestSoak"},
		stage{name: "one", tests: "TestA"}, stage{name: "two", tests: "TestA.* TestB"}, stage{name: "others"})
	for test, want := range map[string]string{
		"TestA": "all-one", "TestAB": "all-two", "TestB": "all-two", "TestBC": "all-others", "TestSoak": "",
	} {
		got := ""
		for _, s := range parts {
			run, skip := regexp.MustCompile(anchored(s.tests)), regexp.MustCompile(anchored(s.skip))
			if run.MatchString(test) && !skip.MatchString(test) {
				got += s.name
			}
		}
		if got != want {
			t.Errorf("%s runs in %q, want %q", test, got, want)
		}
	}
}

package main

import (
	"bufio"
	"cmp"
	"errors"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"

	"gopherwood/internal/platform/test/testenv"
)

var (
	testResult = regexp.MustCompile(`^( *)--- (PASS|FAIL|SKIP): (\S+)`)
	pytestFail = regexp.MustCompile(`^(?:FAILED|ERROR) (\S+\.py\S*)`)
	crash      = regexp.MustCompile(`^(panic: |fatal error: |WARNING: DATA RACE|SIGQUIT)`)
	noTests    = regexp.MustCompile(`^ok .*\[no tests to run\]|^testing: warning: no fuzz tests to fuzz`)
	// prerequisite matches the messages of testenv.Missing, and of scripts that follow it, but not the commands
	// that make echoes.
	prerequisite = regexp.MustCompile(`^(?:[^$].*: )?` + testenv.MissingPrefix + `(.+)`)
	// secondAttempt is from e2e/upstream, which retries the foreign tests that are listed as unreliable.
	secondAttempt = regexp.MustCompile(`passed at the second attempt.*`)
)

// findings is what a stage's log says beyond the exit code.
type findings struct {
	passes, skips    int      // of top-level tests
	failures         []string // the names of top-level tests
	missing          string   // the first missing prerequisite
	empty            bool     // go test found no test to run in some package
	unmatched        string   // says which tests should have run, and did not
	running          []string // the tests that have started or continued, and have no result
	tested, untested bool     // some package has passed; some package has no test files
	note             string
	excerpt          []string // the lines around failures, or else the last ones
}

// readLog reads the output of a stage that has to pass a test for each of the patterns.
func readLog(path, patterns string) (found findings, err error) {
	f, err := os.Open(path)
	if err != nil {
		return found, err
	}
	defer f.Close()
	var excerpt excerpt
	wanted := strings.Fields(patterns)
	for lines := bufio.NewReaderSize(f, maxLineBytes); ; {
		line, _, err := lines.ReadLine()
		if errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return found, err
		}
		excerpt.add(string(line))
		if name := found.add(string(line)); name != "" {
			wanted = slices.DeleteFunc(wanted, func(pattern string) bool {
				matches, _ := regexp.MatchString("^"+pattern+"$", name) // an invalid pattern matches nothing
				return matches
			})
		}
	}
	switch {
	case len(wanted) > 0:
		found.unmatched = "no test that ran matches " + strings.Join(wanted, ", ")
	case found.empty:
		found.unmatched = "a pattern matches no test"
	case found.untested && !found.tested:
		found.unmatched = "the packages have no tests"
	case found.skips > 0 && found.passes == 0:
		found.unmatched = "all tests were skipped"
	}
	found.excerpt = excerpt.lines()
	return found, nil
}

// add takes note of a line, and returns the name of the test or subtest that it reports as passed.
func (f *findings) add(line string) (passedTest string) {
	f.empty = f.empty || noTests.MatchString(line)
	f.tested = f.tested || strings.HasPrefix(line, "ok ")
	f.untested = f.untested || strings.HasSuffix(line, "[no test files]")
	if words := strings.Fields(line); len(words) == 3 && words[0] == "===" {
		f.noteProgress(words[1], words[2])
	}
	f.note = cmp.Or(f.note, secondAttempt.FindString(line))
	if m := prerequisite.FindStringSubmatch(line); m != nil {
		f.missing = cmp.Or(f.missing, m[1])
	}
	if m := pytestFail.FindStringSubmatch(line); m != nil {
		f.failures = append(f.failures, m[1])
	}
	m := testResult.FindStringSubmatch(line)
	if m == nil {
		return ""
	}
	f.running = slices.DeleteFunc(f.running, func(name string) bool { return name == m[3] })
	switch m[1] + m[2] {
	case "PASS":
		f.passes++
	case "SKIP":
		f.skips++
	case "FAIL":
		f.failures = append(f.failures, m[3])
	}
	if m[2] == "PASS" {
		return m[3]
	}
	return ""
}

// noteProgress follows the lines such as "=== RUN". Subtests get their results only with their parent's, so just the
// latest subtest of each test is kept.
func (f *findings) noteProgress(event, test string) {
	parent, _, _ := strings.Cut(test, "/")
	f.running = slices.DeleteFunc(f.running, func(name string) bool {
		return name == parent || strings.HasPrefix(name, parent+"/")
	})
	if event != "PAUSE" || test != parent {
		f.running = append(f.running, test)
	}
}

// excerpt collects the lines before each failed test, and those after the start of each crash.
type excerpt struct {
	kept, recent []string
	following    int // how many more lines belong to a crash
}

func (e *excerpt) add(line string) {
	m := testResult.FindStringSubmatch(line)
	if strings.HasPrefix(line, "=== ") || (m != nil && m[2] != "FAIL") {
		return
	}
	if crash.MatchString(line) {
		e.following = contextLines
	}
	e.recent = append(e.recent, line)
	if len(e.recent) > contextLines {
		// Logs of servers can lie between a failure and its reason, so continuation lines are dropped first.
		i := slices.IndexFunc(e.recent[:contextLines*3/4], func(s string) bool { return strings.HasPrefix(s, "        ") })
		e.recent = slices.Delete(e.recent, max(i, 0), max(i, 0)+1)
	}
	if (m != nil || e.following > 0) && len(e.kept) < excerptLines {
		e.kept, e.recent = append(e.kept, e.recent...), nil
	}
	e.following--
}

func (e *excerpt) lines() []string {
	if len(e.kept) == 0 {
		return e.recent
	}
	return e.kept
}

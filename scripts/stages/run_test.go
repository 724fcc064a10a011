package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/test/testenv"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	must(t, err)
	return string(text)
}

// checkout is a tier in an empty working directory. Its stages note their names in .cache/ran.
type checkout struct {
	*testing.T
	tier
	output string
}

func newCheckout(t *testing.T, stages ...stage) *checkout {
	t.Chdir(t.TempDir())
	t.Setenv("CI", "")
	must(t, os.Mkdir(".cache", 0o755))
	for i, s := range stages {
		stages[i].run = "echo " + s.name + " >>.cache/ran; " + s.run
	}
	return &checkout{T: t, tier: tier{name: "tier", stages: stages, limit: poll.Timeout()}}
}

func (c *checkout) write(path, text string) { must(c.T, os.WriteFile(path, []byte(text), 0o644)) }

func (c *checkout) commit() {
	testenv.NeedProgram(c, "git")
	c.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	c.write(".gitignore", "/.cache/\n")
	for _, args := range []string{"init", "add .", "-c user.name=test -c user.email=test@example.org commit -m test"} {
		_, err := git(strings.Fields(args)...)
		must(c.T, err)
	}
}

func (c *checkout) invoke(ctx context.Context, args ...string) error {
	var out strings.Builder
	defer func() { c.output = out.String() }()
	return command(ctx, []tier{c.tier}, append(args, c.name), &out)
}

// expect runs the tier, and checks the verdict and which stages ran.
func (c *checkout) expect(verdict error, ran string, args ...string) {
	c.Helper()
	c.write(".cache/ran", "")
	err := c.invoke(c.Context(), args...)
	if got := strings.Join(strings.Fields(read(c.T, ".cache/ran")), " "); !errors.Is(err, verdict) || got != ran {
		c.Fatalf("ran %q with %v, want %q with %v\n%s", got, err, ran, verdict, c.output)
	}
}

func (c *checkout) reports(lines ...string) {
	c.Helper()
	report := read(c.T, ".cache/stages/tier/report.txt")
	for _, line := range lines {
		if !regexp.MustCompile("(?m)^" + line).MatchString(report) {
			c.Errorf("no line matches %q:\n%s", line, report)
		}
	}
}

func (c *checkout) refuses(want string, args ...string) {
	c.Helper()
	if err := c.invoke(c.Context(), args...); !strings.Contains(fmt.Sprint(err), want) {
		c.Errorf("%q: got %v, want %q", args, err, want)
	}
}

func TestVerdicts(t *testing.T) {
	const pass, skip = "echo '--- PASS: TestA (0.00s)'; ", "echo '--- SKIP: TestB (0.00s)'; "
	const missing = "echo '    a_test.go:1: " + testenv.MissingPrefix + "FUSE'; "
	for name, test := range map[string]struct {
		stage
		ci, want string
	}{
		"pass":              {stage{run: pass + skip, tests: "Test.*"}, "", "passed$"},
		"exit code":         {stage{run: "exit 3"}, "", "failed: exit status 3"},
		"lost exit code":    {stage{run: "echo '--- FAIL: TestA (0.00s)'"}, "", "failed: TestA"},
		"one stale pattern": {stage{run: pass, tests: "TestA TestGone"}, "", "failed: no test that ran matches TestGone"},
		"skipped pattern":   {stage{run: pass + skip, tests: "TestB"}, "", "failed: no test that ran matches TestB"},
		"no tests":          {stage{run: "echo 'ok  \tp\t0.1s [no tests to run]'"}, "", "failed: a pattern matches no"},
		"all skipped":       {stage{run: skip}, "", "failed: all tests were skipped"},
		"no test files":     {stage{run: "echo '?  \tp\t[no test files]'"}, "", "failed: the packages have no tests"},
		"edit":              {stage{run: "echo >a.go"}, "", "passed at another revision"},
		"saved output":      {stage{run: "echo >ci.log"}, "", "passed$"},
		"tool":              {stage{needs: "no-such-tool"}, "", "not run: .*no-such-tool"},
		"tool in CI":        {stage{needs: "no-such-tool"}, "true", "failed: .*no-such-tool"},
		"skip":              {stage{run: pass + missing + skip}, "", "not run: .*FUSE"},
		"skip in CI":        {stage{run: pass + missing + skip}, "true", "failed: .*FUSE"},
		"script":            {stage{run: missing + "exit 1"}, "", "not run: .*FUSE"},
		"skip and crash":    {stage{run: missing + skip + "exit 1"}, "", "failed: exit status 1"},
		"skip in pytest":    {stage{run: missing + "echo 'FAILED a.py::test_a'; exit 1"}, "", "failed: .*a.py::test_a"},
		"caller's sizes":    {stage{run: `test -z "$SEEDS$GOFLAGS$GOPHERWOOD_E2E_BINARY"`}, "", "passed$"},
	} {
		t.Run(name, func(t *testing.T) {
			test.name = "a"
			c := newCheckout(t, test.stage)
			t.Setenv("CI", test.ci)
			t.Setenv("GOFLAGS", "-short -run=TestA")
			t.Setenv("SEEDS", "1")
			t.Setenv("GOPHERWOOD_E2E_BINARY", "another")
			if err := c.invoke(t.Context()); (err == nil) != (test.want == "passed$") {
				t.Errorf("the verdict is %v", err)
			}
			c.reports("a .* " + test.want)
		})
	}
}

func TestResumeAfterFailure(t *testing.T) {
	c := newCheckout(t, stage{name: "a", run: "echo the reason; test -e .cache/fixed"},
		stage{name: "b", after: "a"}, stage{name: "c"})
	c.expect(errNotPassed, "a c")
	c.reports("a .* failed", "b .* not run: a has not passed", "c .* passed")
	if !strings.Contains(c.output, "| the reason") {
		t.Errorf("the log is not shown:\n%s", c.output)
	}
	const records = ".cache/stages/tier/results.jsonl"
	c.write(records, read(t, records)+"\n{\"Stage\":") // cut short by a crash
	c.write(".cache/fixed", "")
	c.expect(nil, "a b")
	c.reports("a .* passed on retry: it failed in .*a.1.log")
	c.expect(nil, "")
	c.expect(nil, "a b", "-stages", "b", "-fresh") // a makes sure that its output is still there
	c.reports("a .* passed on retry")
	c.write("source.go", "changed")
	c.expect(nil, "", "-list")
	c.expect(nil, "a b", "-stages", "b")
	c.reports("a .* passed$", "c .* passed at another revision")
}

func TestReleaseNeedsACommitAndFirstAttempts(t *testing.T) {
	c := newCheckout(t, stage{name: "a", run: "test -e .cache/fixed"},
		stage{name: "edit", run: "echo >>source.go"}, stage{name: "c"})
	c.release = true
	c.refuses("needs a git clone")
	c.commit()
	c.expect(errNotPassed, "a", "-stages", "a")
	c.write(".cache/fixed", "")
	c.expect(errNotPassed, "a", "-stages", "a")
	c.expect(errNotPassed, "", "-stages", "a")
	c.expect(nil, "a", "-stages", "a", "-fresh")
	c.expect(errNotPassed, "edit")
	c.reports("edit .* not run: the sources changed", "c .* not run: the sources changed")
	c.refuses("without changes")
	c.commit()
	c.expect(nil, "c a", "-stages", "a c") // the stage without a verdict comes first
	c.write("source.go", "modified")
	c.refuses("without changes")
}

func TestInterruptAndResume(t *testing.T) {
	c := newCheckout(t, stage{name: "a"},
		stage{name: "b", run: `test -e .cache/tmp || { printf %s "$TMPDIR" >.cache/tmp; exec sleep 600; }`},
		stage{name: "c"})
	ctx, interrupt := context.WithCancelCause(t.Context())
	defer interrupt(nil)
	ended, second := make(chan error, 1), *c
	go func() { ended <- c.invoke(ctx) }()
	poll.Until(t, "b runs", func() bool { text, _ := os.ReadFile(".cache/tmp"); return len(text) > 0 })
	second.refuses("already running")
	interrupt(errors.New("interrupted"))
	if err := <-ended; !errors.Is(err, errNotPassed) {
		t.Fatal(err)
	}
	c.reports("a .* passed", "b .* not run: interrupted", "c .* not run: interrupted")
	if _, err := os.Stat(read(t, ".cache/tmp")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the temporary directory remains: %v", err)
	}
	c.expect(nil, "b c")
	c.reports("b .* passed$")
}

func TestBudgetAndTimeout(t *testing.T) {
	c := newCheckout(t, stage{name: "long", minutes: 11}, stage{name: "short", minutes: 1},
		stage{name: "hung", run: "exec sleep 600"})
	c.expect(errNotPassed, "short", "-budget", "10m", "-stages", "long short")
	c.reports("long .* not run: it does not fit")
	c.refuses(errNotPassed.Error(), "-budget", "200ms", "-stages", "hung")
	c.reports("hung .* not run: .*budget")
	c.limit = 200 * time.Millisecond
	c.refuses(errNotPassed.Error(), "-stages", "hung")
	c.reports("hung .* failed: timed out")
	c.refuses("write it like", "-budget", "10")
	c.refuses(`no stage is named "lon"`, "-stages", "short lon")
}

func TestRunningTests(t *testing.T) {
	var found findings
	for _, line := range []string{
		"=== RUN   TestHangs", "=== PAUSE TestHangs", "=== RUN   TestWaits", "=== PAUSE TestWaits",
		"=== CONT  TestHangs", "=== RUN   TestHangs/first", "=== RUN   TestHangs/second",
		"=== RUN   TestPasses", "=== RUN   TestPasses/one", "--- PASS: TestPasses (1.00s)",
		"    --- PASS: TestPasses/one (1.00s)",
	} {
		found.add(line)
	}
	if got := strings.Join(found.running, " "); got != "TestHangs/second" {
		t.Errorf("the running tests are %q", got)
	}
}

func TestPools(t *testing.T) {
	r := &run{tier: tier{slots: map[pool]int{waiting: 2}}, pending: []stage{
		{name: "a", pool: background}, {name: "b", pool: background}, {name: "c", pool: waiting, after: "a"},
		{name: "d", pool: waiting}, {name: "e", pool: waiting}, {name: "f"}, {name: "g", pool: waiting},
	}}
	for _, want := range []string{"ade", "bc", "f", "g"} {
		got := ""
		r.running = nil
		for s, ok := r.next(); ok; s, ok = r.next() {
			r.running, got = append(r.running, s), got+s.name
		}
		if got != want {
			t.Fatalf("%q run together, want %q", got, want)
		}
	}
}

func TestPartsHaveConsecutiveSeeds(t *testing.T) {
	c := newCheckout(t, times(2, stage{name: "sim", seeds: 10, run: "echo {part} $START $SEEDS >>.cache/ran"})...)
	first := revision("none").firstSeed()
	c.expect(nil, fmt.Sprintf("sim-1 1/2 %d 10 sim-2 2/2 %d 10", first, first+10))
	c.reports(fmt.Sprintf("sim-2 .* %d-%d ", first+10, first+19))
}

func TestFailedSeedsRunAgainAtTheNextCommit(t *testing.T) {
	c := newCheckout(t, stage{name: "sim", seeds: 1, run: "echo $START >>.cache/ran; test -e fix.go"})
	commit := func(file string) string {
		c.write(file, "")
		c.commit()
		at, err := currentRevision()
		must(t, err)
		return fmt.Sprint("sim ", at.firstSeed())
	}
	failing := commit("bug.go")
	c.expect(errNotPassed, failing)
	commit("fix.go")
	c.expect(nil, failing)
	c.expect(nil, commit("feature.go"))
}

func TestFailureSurvivesAKilledRunner(t *testing.T) {
	c := newCheckout(t, stage{name: "a", run: "test -e .cache/saved || " +
		"{ echo '--- FAIL: TestA (0.00s)'; cp .cache/stages/tier/results.jsonl .cache/saved; }"})
	c.expect(errNotPassed, "a")
	c.write(".cache/stages/tier/results.jsonl", read(t, ".cache/saved"))
	c.expect(nil, "a")
	c.reports("a .* passed on retry")
}

func TestInvalidTables(t *testing.T) {
	newCheckout(t, stage{name: "a", after: "b"}, stage{name: "b", after: "a"}).refuses("list b before a")
	newCheckout(t, stage{name: "a"}, stage{name: "a"}).refuses("two stages named a")
}

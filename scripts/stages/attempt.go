package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/shellword"
	"gopherwood/internal/platform/test/testenv"
)

var errTimeout = errors.New("timed out")

// overrides are the variables, besides GOPHERWOOD_*, with which a caller could change what a stage runs.
var overrides = strings.Fields(`MAKEFLAGS MFLAGS MAKELEVEL MAKEOVERRIDES ARGS CELLS CHAOS_SECONDS CHAOS_SEED CHILDREN
	FILES FUZZTIME KEEP KILLS MEGABYTES ONLY PACKAGES PARALLEL PART SEEDS SERVERS SHORT SIZE SKIP START TESTS
	GORACE PYTEST_ADDOPTS`)

// selectingFlag matches the words of GOFLAGS that would do the same.
var selectingFlag = regexp.MustCompile(`(^|\s)--?(test\.)?(short|run|skip|list|count|exec|failfast|json|n)\b\S*`)

// attempt is one execution of a stage.
type attempt struct {
	record
	stage   stage
	dir     string // of the revision
	limit   time.Duration
	log     *os.File
	excerpt []string
}

func newAttempt(t tier, s stage, at revision) *attempt {
	dir := filepath.Join(t.dir(), string(at))
	return &attempt{record: record{Stage: s.name, Revision: at}, stage: s, dir: dir, limit: cmp.Or(s.limit, t.limit)}
}

func (a *attempt) end(o outcome, detail string) { a.Outcome, a.Detail = o, detail }

// lack ends an attempt that misses a prerequisite.
func (a *attempt) lack(what string) {
	a.Missing = true
	a.end(notRun, testenv.MissingPrefix+what)
	if os.Getenv("CI") == "true" {
		a.Outcome = failed
	}
}

// prepare chooses the seeds, and creates the temporary directory, and a log beside those of earlier attempts.
func (a *attempt) prepare(last record) error {
	if n := a.stage.seeds; n > 0 {
		a.FirstSeed = a.Revision.firstSeed() + a.stage.offset
		if last.Outcome == failed || last.Outcome == passedOnRetry { // a fix has to pass the seeds that failed
			a.FirstSeed = cmp.Or(last.FirstSeed, a.FirstSeed)
		}
		if a.Seeds = fmt.Sprint(a.FirstSeed); n > 1 {
			a.Seeds += fmt.Sprint("-", a.FirstSeed+n-1)
		}
	}
	err := os.MkdirAll(a.dir, 0o755)
	for n := 1; err == nil || errors.Is(err, os.ErrExist); n++ {
		path := filepath.Join(a.dir, fmt.Sprintf("%s.%d.log", a.Stage, n))
		if a.log, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE|os.O_EXCL, 0o644); err == nil {
			a.Log, a.Outcome = path, started
			a.TempDir, err = newTempDir()
			break
		}
	}
	return err
}

func (a *attempt) execute(ctx context.Context) {
	ctx, cancel := context.WithTimeoutCause(ctx, a.limit, errTimeout)
	defer cancel()
	script, began := a.script(), time.Now()
	fmt.Fprintf(a.log, "$ %s\n", script)
	err := runScript(ctx, script, a.stage.pool, a.TempDir, a.log)
	cleanUp(a.TempDir, a.log)
	err = errors.Join(err, a.log.Close())
	a.Duration = time.Since(began)

	log, readErr := readLog(a.Log, a.stage.tests)
	a.excerpt = log.excerpt
	switch {
	case readErr != nil:
		a.end(failed, readErr.Error())
	case errors.Is(err, errTimeout):
		timeout := fmt.Sprintf("timed out after %v in %s; on a slow machine, set GOPHERWOOD_TEST_TIMEOUT_SCALE",
			a.limit, cmp.Or(strings.Join(log.running, " and "), "its command"))
		a.end(failed, strings.Join(append(log.failures, timeout), ", "))
	case ctx.Err() != nil && errors.Is(err, context.Cause(ctx)) && len(log.failures) == 0:
		a.end(notRun, context.Cause(ctx).Error())
	case len(log.failures) > 0:
		a.end(failed, strings.Join(log.failures, ", "))
		if log.missing != "" {
			a.Detail = testenv.MissingPrefix + log.missing + "; " + a.Detail
		}
	case log.missing != "" && (err == nil || log.passes+log.skips == 0):
		a.lack(log.missing)
	case log.unmatched != "" && (err == nil || log.empty):
		a.end(failed, log.unmatched)
	case err != nil:
		a.end(failed, err.Error())
	default:
		a.end(passed, log.note)
	}
}

// script returns the stage's command with its variables, in a form that can be pasted into a shell.
func (a *attempt) script() string {
	var exports strings.Builder
	export := func(name, value string) {
		if value != "" {
			fmt.Fprintf(&exports, "export %s=%s; ", name, shellword.Quote(value))
		}
	}
	export("TESTS", anchored(a.stage.tests))
	export("SKIP", anchored(a.stage.skip))
	if a.stage.seeds > 0 {
		export("START", fmt.Sprint(a.FirstSeed))
		export("SEEDS", fmt.Sprint(a.stage.seeds))
	}
	if strings.Contains(a.stage.run, "$RESULTS") {
		fmt.Fprintf(&exports, `export RESULTS="$PWD/%s"; `, a.dir)
	}
	return "(" + exports.String() + a.stage.run + ")"
}

func environment() []string {
	kept := slices.DeleteFunc(os.Environ(), func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(overrides, name) ||
			(strings.HasPrefix(name, "GOPHERWOOD_") && name != "GOPHERWOOD_TEST_TIMEOUT_SCALE")
	})
	kept = append(kept, "GOFLAGS="+selectingFlag.ReplaceAllString(os.Getenv("GOFLAGS"), ""))
	return append(kept, "VERBOSE=1") // the Makefile then prints the result of every test
}

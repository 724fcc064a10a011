package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

type outcome string

const (
	passed        outcome = "passed"
	passedOnRetry outcome = "passed on retry"
	failed        outcome = "failed"
	notRun        outcome = "not run"
	started       outcome = "started"   // it is running, or the runner was killed
	discarded     outcome = "discarded" // by FRESH=1: the stage's earlier records no longer count
)

// record is one attempt at a stage.
type record struct {
	Stage     string
	Revision  revision
	Outcome   outcome
	Detail    string        `json:",omitempty"`
	Seeds     string        `json:",omitempty"`
	FirstSeed uint64        `json:",omitempty"`
	TempDir   string        `json:",omitempty"`
	Log       string        `json:",omitempty"`
	Duration  time.Duration `json:",omitempty"`
	Missing   bool          `json:",omitempty"` // a prerequisite was missing, so a later attempt is not a retry
}

func (r record) succeeded() bool { return r.Outcome == passed || r.Outcome == passedOnRetry }

// results is a tier's records, oldest first. They are appended to a file, one to a line.
type results struct {
	path    string
	byStage map[string][]record
}

func readResults(dir string) (*results, error) {
	r := &results{path: filepath.Join(dir, "results.jsonl"), byStage: map[string][]record{}}
	text, err := os.ReadFile(r.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	for line := range bytes.Lines(text) {
		var one record
		if json.Unmarshal(line, &one) == nil { // if a crash has cut the line short, its stage runs again
			r.remember(one)
		}
	}
	return r, nil
}

func (r *results) remember(one record) {
	r.byStage[one.Stage] = slices.DeleteFunc(r.byStage[one.Stage], func(old record) bool { return old.Outcome == started })
	if one.Outcome == discarded {
		delete(r.byStage, one.Stage)
	} else {
		r.byStage[one.Stage] = append(r.byStage[one.Stage], one)
	}
}

func (r *results) add(one record) error {
	r.remember(one)
	line, err := json.Marshal(one)
	if err != nil {
		return err
	}
	f, err := os.OpenFile(r.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(f, "\n%s", line) // the newline comes first, in case the last line is incomplete
	return errors.Join(err, f.Sync(), f.Close())
}

// of returns the record that stands for a stage: its last verdict at the revision, or else its last verdict at any,
// or else the reason why it has none. A verdict is therefore never hidden by an attempt that was interrupted.
func (r *results) of(name string, at revision) record {
	all := r.byStage[name]
	for _, stands := range []func(record) bool{
		func(one record) bool { return one.Outcome == started },
		func(one record) bool { return one.Revision == at && one.Outcome != notRun && !one.Missing },
		func(one record) bool { return one.Revision == at && one.Missing },
		func(one record) bool { return one.Outcome != notRun },
		func(record) bool { return true },
	} {
		for _, one := range slices.Backward(all) {
			if stands(one) {
				return one
			}
		}
	}
	return record{Stage: name, Outcome: notRun, Detail: "not started"}
}

// closeAbandoned ends the attempts of a runner that was killed, so that a test that had failed by then still counts.
func (r *results) closeAbandoned() (err error) {
	for _, all := range r.byStage {
		if last := all[len(all)-1]; last.Outcome == started {
			last.Outcome, last.Detail = notRun, "the run was killed"
			if log, _ := readLog(last.Log, ""); len(log.failures) > 0 { // a deleted log has none
				last.Outcome, last.Detail = failed, strings.Join(log.failures, ", ")
			}
			cleanUp(last.TempDir, os.Stderr)
			err = errors.Join(err, r.add(last))
		}
	}
	return err
}

// lock keeps other runs out of the checkout until the file is closed.
func lock(path string) (*os.File, error) {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE, 0o644)
	if err != nil {
		return nil, fmt.Errorf("%w; if an earlier run was as root, use sudo or change the owner of .cache", err)
	}
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		defer f.Close()
		owner, _ := io.ReadAll(f)
		return nil, fmt.Errorf("make ci or make qualify is already running in this checkout, as process %s; "+
			"wait for it, or follow it with LIST=1 (%w)", bytes.TrimSpace(owner), err)
	}
	fmt.Fprintf(f, "%-20d", os.Getpid())
	return f, nil
}

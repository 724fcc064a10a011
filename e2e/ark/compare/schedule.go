package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// schedule is a run of -mount.
type schedule struct {
	*settings
	systems []job    // what each system's jobs have in common
	notes   []string // to print below the table
	report  report
}

func compareMounts(o *settings) (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	defer stop()
	dir, err := os.MkdirTemp(o.dir, "compare-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	s := &schedule{settings: o}
	if err := s.plan(ctx, dir); err != nil {
		return err
	}
	err = s.fill(ctx)
	for round := 1; round <= o.rounds; round++ {
		for _, j := range s.systems {
			j.Round = round
			err = errors.Join(err, s.turn(ctx, j))
		}
		slices.Reverse(s.systems) // so that a drift in the machine's speed favors none
	}
	if err == nil {
		err = context.Cause(ctx)
	}
	if len(s.report) > 0 { // what there is, after a failure, too
		s.print()
	} else if err == nil {
		err = errors.New("none of these systems can run these rows")
	}
	return err
}

// plan finds the programs that the selected systems and rows need.
func (s *schedule) plan(ctx context.Context, dir string) error {
	root, err := ensemble.Root()
	if err != nil {
		return err
	}
	common := job{Sizes: s.sizes, PythonPath: filepath.Join(root, "python", "src")}
	if common.GoRoot, err = firstLine("go", "env", "GOROOT"); err != nil {
		return err
	}
	if slices.ContainsFunc(s.rows, func(w workload) bool { return w.python }) {
		if common.Python, err = findPython(ctx, filepath.Join(root, ".cache")); err != nil {
			return err
		}
	}
	for _, m := range mountables {
		if !slices.Contains(s.only, m.name) {
			continue
		}
		j, version := common, ""
		j.System, j.Dir = m.name, filepath.Join(dir, m.name)
		switch m.name {
		case onlyArk:
			j.Program, j.Profiles, version = s.program, s.profiles, s.program
		case arkBaseline:
			j.Program, version = s.baseline, s.baseline+"; batch-go uses this tree's client"
		case onlySeaweed:
			j.Program, version = s.weed.path, s.weed.version
		case onlyDisk:
			version = s.dir
		default:
			if version, err = firstLine(m.version[0], m.version[1:]...); err != nil {
				return fmt.Errorf("%w; install %s with `scripts/deps ark-compare`, or leave it out with -only", err, m.title)
			}
		}
		if j.isArk() {
			help, err := exec.Command(j.Program, "ark", "mount", "--help").Output()
			if err != nil {
				return fmt.Errorf("%s ark mount --help: %w", j.Program, err)
			}
			if j.HasSocket = strings.Contains(string(help), "--socket"); !j.HasSocket && j.Python != "" {
				version += "; no Python rows, as its mount has no --socket"
			}
			if j.HasCaches = hasCaches(j.Program); !j.HasCaches {
				version += "; no kv rows, as it has no caches"
			}
		}
		s.systems, s.notes = append(s.systems, j), append(s.notes, m.title+": "+version)
	}
	return nil
}

func hasCaches(program string) bool {
	help, _ := exec.Command(program, "ark", "cache", "--help").Output() // an older program fails
	return strings.Contains(string(help), "ark cache")
}

func firstLine(program string, args ...string) (string, error) {
	out, err := exec.Command(program, args...).Output()
	line, _, _ := strings.Cut(string(out), "\n")
	return line, err
}

func (j job) isArk() bool { return isArk(j.System) }

func isArk(system string) bool {
	return system == onlyArk || system == arkBaseline
}

// with returns the job with those of the read-only or the other workloads that its system can run.
func (j job) with(rows []workload, readOnly bool) job {
	j.Rows = nil
	for _, w := range rows {
		unable := w.versus != "" && !j.isArk() || j.isArk() && (w.python && !j.HasSocket || w.cache && !j.HasCaches)
		if w.readOnly == readOnly && !unable {
			j.Rows = append(j.Rows, w.name)
		}
	}
	return j
}

// fill writes the data sets of all systems at once, and drops the systems for which that fails.
func (s *schedule) fill(ctx context.Context) error {
	failed := make([]error, len(s.systems))
	var wg sync.WaitGroup
	for i, j := range s.systems {
		j.Keep, j.Profiles = true, ""
		wg.Go(func() { _, failed[i] = s.run(ctx, j.with(s.rows, true), "data sets") })
	}
	wg.Wait()
	for i, err := range slices.Backward(failed) {
		if err != nil {
			s.systems = slices.Delete(s.systems, i, i+1)
		}
	}
	return errors.Join(failed...)
}

// turn is a system's part of a round. Writes go to a new cluster, so that they leave no work for later reads.
func (s *schedule) turn(ctx context.Context, j job) error {
	reads, writes := j.with(s.rows, true), j.with(s.rows, false)
	reads.Keep, writes.Dir = j.Round < s.rounds, j.Dir+"-new"
	read, readErr := s.run(ctx, reads, fmt.Sprint("reads of round ", j.Round))
	written, writeErr := s.run(ctx, writes, fmt.Sprint("writes of round ", j.Round))
	s.report = slices.Concat(s.report, read, written)
	return errors.Join(readErr, writeErr, os.RemoveAll(writes.Dir))
}

func (s *schedule) run(ctx context.Context, j job, what string) ([]result, error) {
	if len(j.Rows) == 0 || ctx.Err() != nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeoutCause(ctx, s.timeout, fmt.Errorf("not done after %v; raise -timeout", s.timeout))
	defer cancel()
	began := time.Now()
	results, err := j.run(ctx)
	if err != nil {
		return results, fmt.Errorf("%s, %w", what, err)
	}
	fmt.Fprintf(os.Stderr, "%s: the %s took %.1f s\n", mountableNamed(j.System).title, what, time.Since(began).Seconds())
	return results, nil
}

func (s *schedule) print() {
	var durable []string
	for _, m := range mountables {
		if slices.Contains(s.only, m.name) {
			durable = append(durable, m.title+" "+m.durability)
		}
	}
	fmt.Printf(`%s
Medians (min–max). CPU time and disk reads are those of the servers, the mounts and the load, per operation or MiB.
"requests" are the TCP segments that the mounts have sent, and "flushes" those of the disk's cache.
"other CPUs" is everything else, with kernel threads and the hypervisor; distrust a row above %v, which has a "!".
Sizes: -mib %d -files %d -entries %d -samples %d -threads %d -span %v
Data is durable: %s.
%s
`, s.report.table(s.rows), noisyCPUs, s.sizes.MiB, s.sizes.Files, s.sizes.Entries, s.sizes.Samples,
		s.sizes.Threads, s.sizes.Span, strings.Join(durable, "; "), strings.Join(s.notes, "\n"))
}

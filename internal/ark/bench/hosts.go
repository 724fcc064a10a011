package bench

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/concurrent"
)

// DirName is the directory that a run creates and removes. Its hosts meet there: each takes a number by creating the
// directory of that name, and publishes a file in it at each step.
const DirName = "ark-bench.tmp"

// Result is the outcome of a workload on all hosts.
type Result struct {
	Workload  string  `json:"workload"`
	Unit      string  `json:"unit"`
	Done      float64 `json:"done"`
	Seconds   float64 `json:"seconds"` // of the slowest host
	PerSecond float64 `json:"per_second"`
}

// host is one participant of a run.
type host struct {
	c            *ark.Client
	dir          string
	number, size int
	step         int
}

// Run runs all workloads in a directory, in step with hosts-1 others that do the same. After a failure it removes the
// files of all of them, which stops the others too.
func Run(ctx context.Context, c *ark.Client, dir string, hosts int, o Options) (results []Result, err error) {
	h := &host{c: c, dir: path.Join(dir, DirName), size: hosts}
	if err := h.join(ctx); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil || h.number == 0 {
			err = h.cleanUp(ctx, err)
		}
	}()
	o.Prefix, o.First = h.path(h.number, "file"), h.number*o.Files
	write, read, random, create, readSmall := Workloads(Client{c}, o)
	settings := fmt.Sprintf("--hosts %d --files %d --size %d --duration %v", hosts, o.Files, o.FileBytes, o.Duration)
	if _, err := h.meet(ctx, Result{Workload: settings}); err != nil {
		return nil, err
	}
	all := []Workload{write, read, random, create, readSmall}
	for _, w := range append(all, cacheWorkloads(c, h.path(h.number, "cache"), o)...) {
		began := time.Now()
		done, err := w.Run(ctx)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", w.Name, err)
		}
		total, err := h.meet(ctx, Result{Done: done, Seconds: time.Since(began).Seconds()})
		if err != nil {
			return nil, err
		}
		total.Workload, total.Unit, total.PerSecond = w.Name, w.Unit, total.Done/total.Seconds
		results = append(results, total)
	}
	if h.number == 0 { // it removes the results when the others have read them
		_, err = h.meet(ctx, Result{})
		return results, err
	}
	return results, h.publish(ctx, Result{})
}

func (h *host) path(number int, name string) string {
	return path.Join(h.dir, fmt.Sprint("host", number), name)
}

// join takes the lowest free number.
func (h *host) join(ctx context.Context) error {
	err := h.c.Mkdir(ctx, h.dir, 0o700)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := h.c.Trash().SetKept(ctx, h.dir, false); err != nil {
		_ = h.c.Remove(ctx, h.dir) // unless it has files
		return fmt.Errorf("keep the run's files out of the trash: %w", err)
	}
	for h.number = range h.size {
		if err := h.c.Mkdir(ctx, h.path(h.number, ""), 0o700); !errors.Is(err, fs.ErrExist) {
			return err
		}
	}
	return fmt.Errorf("%s is in use by another run, or left from one that was killed; then remove it: %w",
		h.dir, fs.ErrExist)
}

// publish makes this host's result of the next step known.
func (h *host) publish(ctx context.Context, r Result) error {
	h.step++
	data, err := json.Marshal(r)
	if err != nil {
		return err
	}
	return h.c.WriteFile(ctx, h.path(h.number, fmt.Sprint("step", h.step)), data)
}

// meet publishes a result, waits for those of all hosts, and returns their total.
func (h *host) meet(ctx context.Context, own Result) (total Result, err error) {
	err = h.publish(ctx, own)
	for other := 0; other < h.size && err == nil; other++ {
		var r Result
		r, err = h.await(ctx, other)
		if err == nil && r.Workload != own.Workload {
			err = fmt.Errorf("this host has %s, but another has %s", own.Workload, r.Workload)
		}
		total.Done, total.Seconds = total.Done+r.Done, max(total.Seconds, r.Seconds)
	}
	return total, err
}

func (h *host) await(ctx context.Context, other int) (r Result, err error) {
	for {
		data, err := h.c.ReadFile(ctx, h.path(other, fmt.Sprint("step", h.step)))
		if err == nil {
			err = json.Unmarshal(data, &r)
			return r, err
		}
		if errors.Is(err, fs.ErrNotExist) {
			_, err = h.c.Stat(ctx, h.path(h.number, ""))
		}
		if err != nil {
			return r, err
		}
		if !concurrent.Sleep(ctx, pollEvery) {
			return r, ctx.Err()
		}
	}
}

// cleanUp removes the run's files, also after an interrupt, and returns the outcome of the run.
func (h *host) cleanUp(ctx context.Context, outcome error) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTime)
	defer cancel()
	if _, err := h.c.Stat(ctx, h.path(h.number, "")); errors.Is(err, fs.ErrNotExist) {
		return errors.New("the run has failed or was stopped on another host, which names the cause")
	}
	for number := range h.size {
		if err := h.c.RemoveAll(ctx, h.path(number, "")); err != nil {
			return errors.Join(outcome, err)
		}
	}
	_ = h.c.Remove(ctx, h.dir) // unless it has other files
	return outcome
}

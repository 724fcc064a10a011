package main

import (
	"errors"
	"fmt"
	"time"
)

// noMeter is the meter of a warm-up: it neither waits nor measures.
type noMeter struct{}

func (noMeter) settle(time.Duration) (usage, error) { return usage{}, nil }

// warmUp prepares a workload, runs it unmeasured for a time, and returns its round.
func (f *fixture) warmUp(prepare preparation, length time.Duration) (round, error) {
	err := f.create([]string{root}, nil)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.ensemble.name, err)
	}
	r, err := prepare(f)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.ensemble.name, err)
	}
	whole := &stopwatch{length: length}
	err = whole.repeat(func() error { return r(&stopwatch{meter: noMeter{}, length: min(length, f.plan.length)}) })
	if err != nil {
		return nil, fmt.Errorf("%s: %w", f.ensemble.name, err)
	}
	return r, nil
}

// warmUpServers runs small sets and gets from many sessions. The JVM compiles the code that all requests share, and
// Gopherwood allocates the log segments that it reuses from then on.
func (o *options) warmUpServers(e *ensemble) error {
	if o.firstLoad <= 0 {
		return nil
	}
	f := o.newFixture(e, o.setup)
	_, err := f.warmUp(setsAndGets, o.firstLoad)
	return errors.Join(err, f.remove())
}

func setsAndGets(f *fixture) (round, error) {
	writers, err := newWriters(f, maxParallel, maxParallel, smallValue)
	if err != nil {
		return nil, err
	}
	return closedLoop(len(writers), 0, func(client int) error {
		w := writers[client]
		if err := w.set(); err != nil {
			return err
		}
		return w.session.expectValue(w.paths[0], w.value)
	}), nil
}

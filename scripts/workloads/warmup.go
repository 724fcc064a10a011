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

// warmUpJVM has the JVM compile the code that all requests share, with small sets and gets from many sessions.
func (p *plan) warmUpJVM(e *ensemble, setup string, length time.Duration) error {
	if length <= 0 {
		return nil
	}
	f := p.newFixture(e, setup)
	_, err := f.warmUp(setsAndGets, length)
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

package main

import (
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// A stopwatch adds up the measured parts of one round.
type stopwatch struct {
	meter  meter
	length time.Duration // the least that the round lasts
	used   usage
	ops    float64
}

// measure adds the servers' usage during a load, and after it for at least delay and until they are quiet. The load
// adds its operations to ops.
func (s *stopwatch) measure(delay time.Duration, load func() error) error {
	before, err := s.meter.settle(0)
	if err != nil {
		return err
	}
	if err := load(); err != nil {
		return err
	}
	after, err := s.meter.settle(delay)
	if err != nil {
		return err
	}
	s.used.cpu += after.cpu - before.cpu
	s.used.diskBytes += after.diskBytes - before.diskBytes
	return nil
}

// repeat calls step for the length of the round, and at least once.
func (s *stopwatch) repeat(step func() error) error {
	end := time.Now().Add(s.length)
	for {
		if err := step(); err != nil || time.Now().After(end) {
			return err
		}
	}
}

// closedLoop returns the round in which each of n clients repeats an operation.
func closedLoop(n int, delay time.Duration, operation func(client int) error) round {
	return func(s *stopwatch) error {
		var ops atomic.Int64
		load := func(client int) error {
			return s.repeat(func() error {
				ops.Add(1)
				return operation(client)
			})
		}
		err := s.measure(delay, func() error { return inParallel(n, n, load) })
		s.ops += float64(ops.Load())
		return err
	}
}

// inBatches returns the round that repeats a batch of writes, and never stops within one.
func inBatches(opsPerBatch int, batch func() error) round {
	return func(s *stopwatch) error {
		return s.measure(historyDelay, func() error {
			return s.repeat(func() error {
				s.ops += float64(opsPerBatch)
				return batch()
			})
		})
	}
}

// inParallel calls f with 0 to n-1, up to limit calls at a time, and returns the first error.
func inParallel(n, limit int, f func(int) error) error {
	var group errgroup.Group
	group.SetLimit(limit)
	for i := range n {
		group.Go(func() error { return f(i) })
	}
	return group.Wait()
}

package main

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"gopherwood/replica"
)

// checkEvery is how often the leader looks for work.
const checkEvery = 100 * time.Millisecond

type service struct {
	r *replica.Replica
	m *machine
}

// do replicates a command.
func (s *service) do(ctx context.Context, cmd command) (revision, error) {
	data, err := json.Marshal(cmd)
	if err != nil {
		return revision{}, err
	}
	result, err := s.r.Do(ctx, data)
	if refusal, ok := result.(error); ok {
		return revision{}, refusal
	}
	rev, _ := result.(revision)
	return rev, err
}

// lead is the only receiver of the terms. It runs all of the leader's jobs, until the replica stops.
func (s *service) lead() {
	for term := range s.r.Terms() {
		var jobs sync.WaitGroup
		jobs.Go(func() { s.expireLeases(term.Context(), term.Number) }) // start further jobs likewise
		jobs.Wait()
	}
}

// expireLeases ends the leases that this leader has not seen renewed for their TTL.
func (s *service) expireLeases(ctx context.Context, term uint64) {
	type sighting struct {
		renewals uint64
		at       time.Time // on the monotonic clock
	}
	seen := map[string]sighting{}
	for ticks := time.Tick(checkEvery); ctx.Err() == nil; <-ticks {
		next := map[string]sighting{}
		for id, l := range s.m.leases() {
			last, known := seen[id]
			if !known || last.renewals != l.Renewals {
				last = sighting{l.Renewals, time.Now()}
			}
			if next[id] = last; time.Since(last.at) > l.TTL {
				// After an error, the next round or the next leader tries again.
				_, _ = s.do(ctx, command{Op: "expire", Lease: id, Term: term, Renewals: l.Renewals})
			}
		}
		seen = next
	}
}

// upgrade enables the highest version that all members support. There is no way back from there.
func (s *service) upgrade(ctx context.Context) (uint64, error) {
	supported, err := s.r.SupportedVersion(ctx)
	if err != nil {
		return 0, err
	}
	_, err = s.do(ctx, command{Op: "upgrade", Version: supported})
	return supported, err
}

package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"runtime/pprof"
	"slices"
	"sync"
	"syscall"
	"time"
)

// memberVariable holds a memberConfig as JSON in the environment of a member's process.
const memberVariable = "REPLICA_COMPARE_MEMBER"

// operationTimeout is how long after the end of a load its last operations may take.
const operationTimeout = 30 * time.Second

// memberConfig tells a process which member it is.
type memberConfig struct {
	Library string
	ID      int      // from 1 on
	Addrs   []string // of all members, by ID
	Dir     string
}

// request is a line on a member's standard input. Each gets a response on its standard output.
type request struct {
	Load     *workload     // to be run; nil: none
	Duration time.Duration // of the load; 0: a single operation
	Profile  string        // file in which a CPU profile is taken until the next request
}

type response struct {
	Leads bool
	CPU   time.Duration // of the process so far
	Load  loadResult
}

type loadResult struct {
	Operations    int
	Elapsed       time.Duration
	P50, P99, Max time.Duration
}

// serveMember is a member's process. It ends with its standard input, or with the first operation that fails.
func serveMember(config string) error {
	var m memberConfig
	if err := json.Unmarshal([]byte(config), &m); err != nil {
		return err
	}
	chosen, err := choose(libraries, func(l library) string { return l.name }, m.Library)
	if err != nil {
		return err
	}
	in, out := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout)
	os.Stdout = os.Stderr // dragonboat logs there
	s, err := chosen[0].start(m)
	for err == nil {
		var req request
		var resp response
		if err = in.Decode(&req); err == io.EOF {
			return nil
		}
		if err == nil {
			resp, err = answer(s, req)
		}
		if err == nil {
			err = out.Encode(resp)
		}
	}
	return err
}

func answer(s server, req request) (resp response, err error) {
	if req.Load != nil {
		resp.Load, err = runLoad(s, *req.Load, req.Duration)
		return resp, err
	}
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		return resp, err
	}
	resp.Leads, resp.CPU = s.leads(), time.Duration(usage.Utime.Nano()+usage.Stime.Nano())
	pprof.StopCPUProfile()
	if req.Profile == "" {
		return resp, nil
	}
	f, err := os.Create(req.Profile) // closed with the process
	if err != nil {
		return resp, err
	}
	return resp, pprof.StartCPUProfile(f)
}

// runLoad keeps w.InFlight operations in flight, and checks that the counter has counted each write once.
func runLoad(s server, w workload, d time.Duration) (loadResult, error) {
	ctx, cancel := context.WithTimeout(context.Background(), d+operationTimeout)
	defer cancel()
	command := make([]byte, w.Bytes)
	rand.Read(command)
	operation := func(ctx context.Context) error { return s.write(ctx, command) }
	if w.Bytes == 0 {
		operation = func(ctx context.Context) error {
			_, err := s.read(ctx)
			return err
		}
	}
	if d == 0 {
		return loadResult{}, operation(ctx)
	}
	before, err := s.read(ctx)
	if err != nil {
		return loadResult{}, err
	}
	latencies, errs := make([][]time.Duration, w.InFlight), make([]error, w.InFlight)
	var wg sync.WaitGroup
	start := time.Now()
	for i := range w.InFlight {
		wg.Go(func() { latencies[i], errs[i] = repeat(ctx, operation, start.Add(d)) })
	}
	wg.Wait()
	elapsed := time.Since(start)
	after, err := s.read(ctx)
	if err := errors.Join(append(errs, err)...); err != nil {
		return loadResult{}, err
	}
	all := slices.Concat(latencies...)
	if w.Bytes > 0 && after-before != uint64(len(all)) {
		return loadResult{}, fmt.Errorf("%d writes were acknowledged, but %d applied", len(all), after-before)
	}
	slices.Sort(all)
	return loadResult{Operations: len(all), Elapsed: elapsed, P50: all[len(all)/2], P99: all[len(all)*99/100], Max: all[len(all)-1]}, nil
}

// repeat makes one operation after the other, at least one, and returns their latencies.
func repeat(ctx context.Context, operation func(context.Context) error, end time.Time) (latencies []time.Duration, err error) {
	ctx, cancel := context.WithCancel(ctx) // as each request has its own: all would contend for one channel
	defer cancel()
	for began := time.Now(); len(latencies) == 0 || began.Before(end); {
		if err := operation(ctx); err != nil {
			return nil, err
		}
		now := time.Now()
		latencies, began = append(latencies, now.Sub(began)), now
	}
	return latencies, nil
}

package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// jobCommand is the argument with which this program runs a job.
const jobCommand = "run-job"

// noPreemption keeps Go's runtime from interrupting system calls with signals, which SeaweedFS's mount turns into EIO.
const noPreemption = ",asyncpreemptoff=1"

// job is one start of a system in a sandbox, and what to do with it. The kernel removes the sandbox's processes, mounts
// and network when the job ends.
type job struct {
	System    string
	Program   string // of Ark or SeaweedFS
	HasSocket bool   // Ark's mount can serve the Python package
	HasCaches bool   // Ark has cache directories
	Dir       string
	Rows      []string
	Sizes     sizes
	Round     int  // 0: only write the data sets of the rows
	Keep      bool // a later job uses the data, so the servers must stop cleanly

	Profiles, Python, PythonPath, GoRoot string
}

// run runs the job in another process, which gets the job on its input, and gives up when that input ends.
func (j job) run(ctx context.Context) (results []result, err error) {
	cmd := exec.CommandContext(ctx, "/proc/self/exe", jobCommand)
	cmd.Env, cmd.Stderr = append(os.Environ(), "GODEBUG="+os.Getenv("GODEBUG")+noPreemption), os.Stderr
	ownGroup(cmd)
	input, inputErr := cmd.StdinPipe()
	output, outputErr := cmd.StdoutPipe()
	cmd.Cancel, cmd.WaitDelay = func() error { return input.Close() }, stopTime
	if err := errors.Join(inputErr, outputErr, cmd.Start()); err != nil {
		return nil, err
	}
	err = json.NewEncoder(input).Encode(j)
	for decoder := json.NewDecoder(output); err == nil; {
		var r result
		if err = decoder.Decode(&r); err == nil {
			results = append(results, r)
		}
	}
	if err == io.EOF {
		err = nil
	}
	if err = errors.Join(err, cmd.Wait()); err != nil {
		return results, fmt.Errorf("%s: %w", mountableNamed(j.System).title, cmp.Or(context.Cause(ctx), err))
	}
	return results, nil
}

// serveJob is the other side of job.run.
func serveJob() error {
	if err := sandbox(); err != nil {
		return err
	}
	if err := os.Setenv("GODEBUG", strings.TrimSuffix(os.Getenv("GODEBUG"), noPreemption)); err != nil {
		return err
	}
	var j job
	if err := json.NewDecoder(os.Stdin).Decode(&j); err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the input, too
		cancel()
		signalServers(syscall.SIGKILL) // which ends calls that hang in a mount
		time.Sleep(tryTime)
		os.Exit(1)
	}()
	output := json.NewEncoder(os.Stdout)
	b := newBench(j)
	err := b.run(ctx, func(r result) error { return output.Encode(r) })
	if ctx.Err() != nil {
		os.Exit(1) // the parent knows why
	}
	if err != nil {
		return fmt.Errorf("%s: %w", mountableNamed(j.System).title, err)
	}
	return nil
}

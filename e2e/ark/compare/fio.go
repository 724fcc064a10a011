package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"time"

	"gopherwood/e2e/internal/ensemble"
)

// fioResult is what a group of jobs did. Its times leave out fio's start, which takes a fraction of a second.
type fioResult struct {
	bytes     int64
	took, cpu time.Duration
}

// fio runs one group of jobs in a directory.
func fio(ctx context.Context, dir string, args []string) (fioResult, error) {
	cmd := exec.CommandContext(ctx, "fio", append([]string{
		"--output-format=json", "--thread", "--group_reporting", "--randrepeat=0", "--norandommap", "--end_fsync=1",
	}, args...)...)
	var stderr bytes.Buffer
	cmd.Dir, cmd.Stderr = dir, &stderr
	ensemble.EndWithParent(cmd)
	out, err := cmd.Output()
	if err != nil {
		return fioResult{}, fmt.Errorf("fio %q: %w: %s", args, err, &stderr)
	}
	return parseFio(out)
}

func parseFio(out []byte) (fioResult, error) {
	type direction struct {
		Bytes     int64 `json:"io_bytes"`
		RuntimeMs int64 `json:"runtime"` // of the slowest job, with its final fsync
	}
	var report struct {
		Jobs []struct {
			Read, Write   direction
			RuntimeMs     float64 `json:"job_runtime"` // of all jobs together
			UserPercent   float64 `json:"usr_cpu"`     // of that
			SystemPercent float64 `json:"sys_cpu"`
		}
	}
	if err := json.Unmarshal(out[max(0, bytes.IndexByte(out, '{')):], &report); err != nil { // notes may come first
		return fioResult{}, fmt.Errorf("fio's report: %w", err)
	}
	for _, job := range report.Jobs {
		for _, d := range []direction{job.Read, job.Write} {
			if d.Bytes > 0 && d.RuntimeMs > 0 {
				cpu := time.Duration(job.RuntimeMs * (job.UserPercent + job.SystemPercent) / 100 * float64(time.Millisecond))
				return fioResult{d.Bytes, time.Duration(d.RuntimeMs) * time.Millisecond, cpu}, nil
			}
		}
	}
	return fioResult{}, errors.New("fio reports no I/O")
}

package bench

import (
	"fmt"
	"syscall"
	"time"

	"github.com/prometheus/procfs"
)

// usage is what a process has used so far.
type usage struct {
	cpu time.Duration // user and system
	rss int64         // resident bytes, now
}

func processUsage(pid int) (usage, error) {
	var stat procfs.ProcStat
	p, err := procfs.NewProc(pid)
	if err == nil {
		stat, err = p.Stat()
	}
	if err != nil {
		return usage{}, fmt.Errorf("bench: process %d: %w", pid, err)
	}
	cpu := time.Duration(stat.CPUTime() * float64(time.Second)).Round(time.Millisecond)
	return usage{cpu: cpu, rss: int64(stat.ResidentMemory())}, nil
}

// ownCPU is what this process has used, to the microsecond.
func ownCPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// startMeter reads the servers' processes at the start of the measured phase. stop completes the result with what they
// and this process have used since. A process that has ended meanwhile has Err.
func startMeter(pids []int) (stop func(*Result), err error) {
	own, start := ownCPU(), make([]usage, len(pids))
	for i, pid := range pids {
		if start[i], err = processUsage(pid); err != nil {
			return nil, err
		}
	}
	return func(r *Result) {
		own = ownCPU() - own
		for i, pid := range pids {
			p := Process{Pid: pid, RSSBytesBefore: start[i].rss, Err: "gone"}
			if u, err := processUsage(pid); err == nil {
				p.CPU, p.RSSBytes, p.Err = (u.cpu - start[i].cpu).Seconds(), u.rss, ""
			}
			r.Processes = append(r.Processes, p)
		}
		r.addUp(own)
	}, nil
}

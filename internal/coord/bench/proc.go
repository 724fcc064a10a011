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

// meter reads the servers' processes at the start and at the end of the measured phase.
type meter struct {
	pids  []int
	start []usage
	own   time.Duration
}

func startMeter(pids []int) (*meter, error) {
	m := &meter{pids: pids, own: ownCPU()}
	for _, pid := range pids {
		u, err := processUsage(pid)
		if err != nil {
			return nil, err
		}
		m.start = append(m.start, u)
	}
	return m, nil
}

// stop is what each process has used since, and this one. A process that has ended meanwhile has Err.
func (m *meter) stop() ([]Process, time.Duration) {
	own := ownCPU() - m.own
	var out []Process
	for i, pid := range m.pids {
		p := Process{Pid: pid, RSSBytesBefore: m.start[i].rss}
		u, err := processUsage(pid)
		if err != nil {
			p.Err = "gone"
		} else {
			p.CPU, p.RSSBytes = u.cpu-m.start[i].cpu, u.rss
		}
		out = append(out, p)
	}
	return out, own
}

package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

// usage is what the servers of an ensemble have used together.
type usage struct {
	cpu       time.Duration
	diskBytes int64 // written
}

// A meter reads an ensemble's usage.
type meter interface {
	// settle waits for at least delay, and then until the servers are quiet. It returns their usage since they started.
	settle(delay time.Duration) (usage, error)
}

// processMeter is the meter of processes on this host.
type processMeter struct {
	servers []procfs.Proc
	// compilers are the JVMs' compiler threads, whose work would end in a long run. They must not come and go:
	// -XX:-UseDynamicNumberOfCompilerThreads.
	compilers []procfs.Proc
}

func newProcessMeter(pids []int) (*processMeter, error) {
	m := new(processMeter)
	for _, pid := range pids {
		server, err := procfs.NewProc(pid)
		if err != nil {
			return nil, err
		}
		m.servers = append(m.servers, server)
		threads, err := procfs.AllThreads(pid)
		if err != nil {
			return nil, err
		}
		for _, thread := range threads {
			name, _ := thread.Comm() // a thread that has just ended is not a compiler
			if strings.Contains(name, "CompilerThre") {
				m.compilers = append(m.compilers, thread)
			}
		}
	}
	return m, nil
}

func (m *processMeter) settle(delay time.Duration) (usage, error) {
	time.Sleep(delay)
	before, err := m.read()
	if err != nil {
		return usage{}, err
	}
	for range maxSettle / quietStep {
		time.Sleep(quietStep)
		now, err := m.read()
		if err != nil || now.cpu-before.cpu < quietCPU {
			return now, err
		}
		before = now
	}
	return usage{}, fmt.Errorf("the servers are still busy %v after the load; stop their other clients", maxSettle)
}

func (m *processMeter) read() (usage, error) {
	var u usage
	for _, server := range m.servers {
		cpu, err := processCPU(server.PID)
		if err != nil {
			return usage{}, err
		}
		io, err := server.IO()
		if err != nil {
			return usage{}, err
		}
		u.cpu += cpu
		u.diskBytes += int64(io.WriteBytes)
	}
	for _, thread := range m.compilers {
		stat, err := thread.Schedstat()
		if err != nil {
			return usage{}, err
		}
		u.cpu -= time.Duration(stat.RunningNanoseconds)
	}
	return u, nil
}

// processCPU reads the CPU clock of a process, which counts nanoseconds and includes threads that have ended.
func processCPU(pid int) (time.Duration, error) {
	clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) returns on Linux
	var now unix.Timespec
	if err := unix.ClockGettime(clock, &now); err != nil {
		return 0, fmt.Errorf("the CPU time of process %d: %w", pid, err)
	}
	return time.Duration(now.Nano()), nil
}

package main

import (
	"context"
	"os"
	"strconv"
	"strings"
	"time"
)

// usage is a reading of counters.
type usage struct {
	cpu, machineCPU time.Duration // of the sandbox, and of everything
	diskBytes       int64         // that the sandbox has read
	requests        int64         // TCP segments with data that the mounts have sent, on connections that are still open
	flushes         int64         // of the disk's cache, for any process
}

func (b *bench) readUsage(ctx context.Context) usage {
	sockets, _ := b.stage.run(ctx, nil, "ss", "-HOtinp") // without it, the table shows no requests
	stat, _ := os.ReadFile("/proc/stat")                 // the sandbox has mounted /proc
	u := usage{cpu: childrenTime(), machineCPU: busyTime(string(stat)), flushes: diskFlushes(b.stage.dir)}
	for _, m := range b.mounts {
		u.requests += segmentsSent(sockets, m.proc.cmd.Process.Pid)
	}
	for _, pid := range processes() {
		cpu, _ := processorTime(pid) // 0 if it has just ended
		u.cpu += cpu
		u.diskBytes += bytesRead(procFile(pid, "io"))
	}
	return u
}

func (u usage) since(before usage) usage {
	return usage{
		u.cpu - before.cpu, u.machineCPU - before.machineCPU, u.diskBytes - before.diskBytes, max(0, u.requests-before.requests), u.flushes - before.flushes,
	}
}

// segmentsSent adds up the data segments of a process's connections in the output of ss.
func segmentsSent(sockets string, pid int) (n int64) {
	for line := range strings.Lines(sockets) {
		if _, rest, _ := strings.Cut(line, "data_segs_out:"); strings.Contains(line, ",pid="+strconv.Itoa(pid)+",") {
			n += integerAt(strings.Fields(rest), 0)
		}
	}
	return n
}

// busyTime is the time in /proc/stat during which CPUs were at work, or taken away by the hypervisor.
func busyTime(stat string) (busy time.Duration) {
	const user, nice, system, irq, softirq, steal, tick = 1, 2, 3, 6, 7, 8, 10 * time.Millisecond
	fields := strings.Fields(stat)
	for _, i := range []int{user, nice, system, irq, softirq, steal} {
		busy += time.Duration(integerAt(fields, i)) * tick
	}
	return busy
}

// bytesRead is what /proc/PID/io says was read from disks.
func bytesRead(counters string) int64 {
	_, rest, _ := strings.Cut(counters, "read_bytes:")
	return integerAt(strings.Fields(rest), 0)
}

func integerAt(fields []string, i int) (n int64) {
	if i < len(fields) {
		n, _ = strconv.ParseInt(fields[i], 10, 64)
	}
	return n
}

package watchdog

import (
	"os"
	"strconv"
	"syscall"

	"github.com/prometheus/procfs"
	"golang.org/x/sys/unix"
)

const sharedClock = unix.CLOCK_BOOTTIME

// ownExecutable can be run even after an upgrade has replaced the file.
const ownExecutable = "/proc/self/exe"

// adoptOrphans makes this process the parent of descendants that lose theirs, or ends that. It reports whether it could.
func adoptOrphans(on bool) bool {
	var flag uintptr
	if on {
		flag = 1
	}
	return unix.Prctl(unix.PR_SET_CHILD_SUBREAPER, flag, 0, 0, 0) == nil
}

// nameProcess sets the name that ps(1) shows.
func nameProcess() { _ = os.WriteFile("/proc/self/comm", []byte(processName), 0) }

// dieWithParent has the kernel signal a command whose watchdog has died.
func dieWithParent(a *syscall.SysProcAttr) { a.Pdeathsig = syscall.SIGTERM }

// processTable lists the processes that have not exited; false if /proc is missing or belongs to another PID namespace.
func processTable() (table []process, ok bool) {
	if self, err := os.Readlink("/proc/self"); err != nil || self != strconv.Itoa(os.Getpid()) {
		return nil, false
	}
	all, err := procfs.AllProcs()
	for _, p := range all {
		stat, err := p.Stat() // it fails if the process has just ended
		if err == nil && (stat.State != "Z" || stat.NumThreads != 1) {
			table = append(table, process{p.PID, stat.PPID, stat.PGRP})
		}
	}
	return table, err == nil
}

package watchdog

import (
	"bytes"
	"os"
	"strconv"
	"syscall"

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
	entries, err := os.ReadDir("/proc")
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil {
			continue
		}
		stat, _ := os.ReadFile("/proc/" + e.Name() + "/stat") // empty if it has just ended
		if p, ok := parseStat(pid, stat); ok {
			table = append(table, p)
		}
	}
	return table, err == nil
}

// parseStat reads /proc/PID/stat; false for a zombie.
func parseStat(pid int, stat []byte) (p process, ok bool) {
	const state, parent, group, threads = 0, 1, 2, 17 // counted from the end of the name, which may contain anything
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= threads || string(fields[state]) == "Z" && string(fields[threads]) == "1" {
		return p, false
	}
	p.pid = pid
	p.parent, _ = strconv.Atoi(string(fields[parent]))
	p.group, _ = strconv.Atoi(string(fields[group]))
	return p, true
}

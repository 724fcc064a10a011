package watchdog

import (
	"errors"
	"os"
	"slices"
	"syscall"
	"time"
)

type process struct{ pid, parent, group int }

// tree is the processes of a command.
type tree struct {
	group       int   // its process group; 0: unknown
	descendants bool  // it includes all descendants of this process
	strangers   []int // except these children and theirs
}

// members lists the descendants; false if only the process group can be reached.
func (t *tree) members() (found []process, ok bool) {
	if !t.descendants {
		return nil, false
	}
	table, ok := processTable()
	children := make(map[int][]process)
	for _, p := range table {
		if !slices.Contains(t.strangers, p.pid) {
			children[p.parent] = append(children[p.parent], p)
		}
	}
	adopt := func(parent int) {
		found = append(found, children[parent]...)
		delete(children, parent)
	}
	adopt(os.Getpid())
	for i := 0; i < len(found); i++ {
		adopt(found[i].pid)
	}
	return found, ok
}

// signal sends the signals to each process once. It reports whether there was any process, and whether one refused them.
func (t *tree) signal(signals ...syscall.Signal) (found, denied bool) {
	for _, target := range t.targets() {
		for _, s := range signals {
			err := syscall.Kill(target, s)
			found = found || !errors.Is(err, syscall.ESRCH)
			denied = denied || errors.Is(err, syscall.EPERM)
		}
	}
	return found, denied
}

// targets are the arguments for kill(2). A process group that was made inside the tree is addressed as a whole, which also
// reaches the processes forked since the table was read.
func (t *tree) targets() (targets []int) {
	members, ok := t.members()
	if !ok && t.group != 0 {
		return []int{-t.group}
	}
	inside := map[int]bool{t.group: t.group != 0}
	for _, p := range members {
		inside[p.pid] = true
	}
	for _, p := range members {
		if inside[p.group] {
			targets = append(targets, -p.group)
		} else {
			targets = append(targets, p.pid)
		}
	}
	slices.Sort(targets)
	return slices.Compact(targets)
}

// terminate asks all processes to end. A stopped process would not hear that.
func (t *tree) terminate() (denied bool) {
	_, denied = t.signal(syscall.SIGTERM, syscall.SIGCONT)
	return denied
}

// ownChildren are the children that this process has now.
func ownChildren() (pids []int) {
	table, _ := processTable()
	for _, p := range table {
		if p.parent == os.Getpid() {
			pids = append(pids, p.pid)
		}
	}
	return pids
}

// finish waits until gone reports that the processes have ended, and kills them from killAt on. It returns false if some
// survive that: they belong to another user, or hang in the kernel.
func (t *tree) finish(killAt instant, gone func() bool) bool {
	giveUpAt := max(killAt, now()) + killPatience
	for ; !gone(); time.Sleep(stopPoll) {
		at := now()
		if at >= killAt {
			t.signal(syscall.SIGKILL)
		}
		if at >= giveUpAt {
			return gone()
		}
	}
	return true
}

// isEmpty reports whether no process is left to signal.
func (t *tree) isEmpty() bool {
	found, _ := t.signal(0)
	return !found
}

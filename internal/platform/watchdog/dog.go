package watchdog

import (
	"encoding/gob"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"syscall"
	"time"
)

// init turns the process into the watchdog if it was started as one. That works in any program that calls Run, tests included,
// and keeps the command's parent on the main thread, as dieWithParent needs.
func init() {
	if len(os.Args) != 2 || os.Args[0] != processName {
		return
	}
	fd, err := strconv.Atoi(os.Args[1])
	if err != nil {
		os.Exit(1)
	}
	syscall.CloseOnExec(fd)
	serve(os.NewFile(uintptr(fd), "caller"))
	syscall.Exit(0) // os.Exit would wait for a second under the race detector
}

// dog is the state of the watchdog process.
type dog struct {
	plan
	report
	tree    tree
	reports *gob.Encoder
	exits   chan os.Signal
}

// serve runs one command for the caller.
func serve(caller *os.File) {
	orders := gob.NewDecoder(caller)
	d := &dog{reports: gob.NewEncoder(caller), exits: make(chan os.Signal, 1)}
	if orders.Decode(&d.plan) != nil {
		return
	}
	nameProcess()
	d.tree.descendants = adoptOrphans(true) && d.Descendants
	surviveSignals()
	signal.Notify(d.exits, syscall.SIGCHLD)
	if d.start() {
		d.tell()
		later := receive[order](orders)
		d.watch(later)
		go d.forward(later)
		d.stop()
	}
	d.Done = true
	d.tell()
}

// surviveSignals catches the signals that would end the watchdog. Ignoring them would pass that on to the command.
func surviveSignals() {
	sink := make(chan os.Signal, 1)
	for _, s := range []os.Signal{syscall.SIGINT, syscall.SIGTERM, syscall.SIGHUP, syscall.SIGQUIT} {
		if !signal.Ignored(s) {
			signal.Notify(sink, s)
		}
	}
}

// receive decodes messages until the other side has gone, and then closes the channel.
func receive[T any](from *gob.Decoder) <-chan T {
	messages := make(chan T)
	go func() {
		defer close(messages)
		for {
			var m T
			if from.Decode(&m) != nil {
				return
			}
			messages <- m
		}
	}()
	return messages
}

func (d *dog) tell() { _ = d.reports.Encode(d.report) } // the caller may be dead

// start starts the command in a process group of its own, unless the lease has ended already.
func (d *dog) start() bool {
	if d.Expired = d.leaseLeft() <= 0; d.Expired {
		return false
	}
	cmd := exec.Command(d.Args[0], d.Args[1:]...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Foreground: d.Foreground, Ctty: syscall.Stdout}
	dieWithParent(cmd.SysProcAttr)
	if err := cmd.Start(); err != nil {
		d.Failure, d.NotFound = err.Error(), errors.Is(err, exec.ErrNotFound) || errors.Is(err, fs.ErrNotExist)
		return false
	}
	d.Group = cmd.Process.Pid
	d.tree.group = d.Group
	return true
}

// leaseLeft is how long the lease lasts, but at most leasePoll.
func (d *dog) leaseLeft() time.Duration {
	if d.Lease == 0 {
		return leasePoll
	}
	return min(d.Lease-now(), leasePoll)
}

// watch carries out orders, and returns when the processes have to be stopped.
func (d *dog) watch(orders <-chan order) {
	for d.leaseLeft() > 0 {
		var look <-chan time.Time
		if d.Lease != 0 {
			look = time.After(d.leaseLeft())
		}
		select {
		case o, ok := <-orders:
			if !ok || o.Stop {
				return
			}
			d.Lease = max(d.Lease, o.Lease)
			d.pass(o)
		case <-d.exits:
			d.reap()
		case <-look:
		}
	}
	d.Expired = !d.Ended
}

// forward passes on signals while the processes are being stopped.
func (d *dog) forward(orders <-chan order) {
	for o := range orders {
		d.pass(o)
	}
}

func (d *dog) pass(o order) {
	if o.Signal != 0 {
		d.tree.signal(o.Signal)
	}
}

// reap collects the children that have exited, and reports whether any is left.
func (d *dog) reap() (left bool) {
	for {
		var status syscall.WaitStatus
		pid, err := syscall.Wait4(-1, &status, syscall.WNOHANG, nil)
		switch {
		case pid == d.Group && !d.Ended:
			d.Ended, d.Status = true, status
			d.tell()
		case pid <= 0 && !errors.Is(err, syscall.EINTR):
			return err == nil
		}
	}
}

// stop ends all processes. The grace period counts from the end of the lease at the latest.
func (d *dog) stop() {
	from := now()
	if d.Lease != 0 {
		from = min(from, d.Lease)
	}
	_, tracked := d.tree.members()
	gone := func() bool {
		if left := d.reap(); tracked {
			return !left // a subreaper without children has no descendants
		}
		return d.Ended && d.tree.isEmpty()
	}
	if gone() {
		return
	}
	d.Denied = d.tree.terminate()
	d.tell()
	d.Survived = !d.tree.finish(from+d.Grace, gone)
}

package ark

import (
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"gopherwood/e2e/internal/ensemble"
)

// suspend stops processes until resume is called or the test ends.
func (f *fleet) suspend(processes ...*ensemble.Server) (resume func()) {
	f.Helper()
	resume = sync.OnceFunc(func() {
		for _, p := range processes {
			_ = p.Signal(syscall.SIGCONT) // it may have ended
		}
	})
	f.Cleanup(resume)
	for _, p := range processes {
		f.must(p.Signal(syscall.SIGSTOP))
	}
	for _, p := range processes { // its other threads keep serving until one has handled the signal
		f.must(retryEINTR(func() error {
			return unix.Waitid(unix.P_PID, p.Pid(), new(unix.Siginfo), unix.WSTOPPED|unix.WNOWAIT, nil)
		}))
	}
	return resume
}

// returnsWithoutServers makes a call that has to succeed, and reports whether it returned while no server responded.
func (f *fleet) returnsWithoutServers(call func() error) bool {
	f.Helper()
	resume := f.suspend(f.Servers...)
	defer resume()
	done := make(chan error, 1)
	go func() { done <- call() }()
	select {
	case err := <-done:
		f.must(err)
		return true
	case <-time.After(stoppedFor):
		resume()
		f.must(<-done)
		return false
	}
}

// statAll returns the first error of stat(2) on some paths.
func statAll(paths ...string) error {
	for _, path := range paths {
		if err := retryEINTR(func() error { return unix.Stat(path, new(unix.Stat_t)) }); err != nil {
			return err
		}
	}
	return nil
}

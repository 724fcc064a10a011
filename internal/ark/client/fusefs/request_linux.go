package fusefs

import (
	"context"
	"errors"
	"os"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/hanwen/go-fuse/v2/fuse"

	"gopherwood/internal/ark/client"
)

// serve executes a request, which ends early if its caller is interrupted. Within do, node(in) is the inode's number in Ark.
//
// The kernel reports any signal, and Go and Java programs get harmless ones all the time. EINTR for those would make
// programs notice every failover, and repeat changes that have been made. So serve inspects the caller's pending
// signals.
func (m *mount) serve(signaled <-chan struct{}, in *fuse.InHeader, do func(context.Context) error) fuse.Status {
	defer m.counters.noteRequest(in.Opcode, time.Now())
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	pid, request := in.Pid, stall{node(in), in.Opcode, ctx.Done()}
	defer time.AfterFunc(watchEvery, func() {
		number := m.stalls.add(request)
		defer m.stalls.remove(number)
		m.watch(ctx, signaled, pid, request.opcode)
		cancel()
	}).Stop()
	err := m.awaitConnection(ctx)
	if err == nil {
		in.NodeId = uint64(m.inode(node(in)))
		err = do(ctx)
	}
	if err == nil {
		return fuse.OK
	}
	if ctx.Err() != nil && (errors.Is(err, context.Canceled) || errors.Is(err, client.ErrUnknown)) {
		return fuse.EINTR
	}
	errno := client.Errno(err)
	m.counters.errors[uint8(errno)].Add(1)
	if errno == syscall.EIO {
		m.cache.LoggerOf(node(in)).Warn("a request failed with EIO", "pid", pid, "err", err)
	}
	return fuse.Status(errno)
}

// serveByPath is serve for a request that names an inode by a path. If that has just been removed, or is a removed
// directory that a program still uses, the result is ENOENT, as on a local file system.
func (m *mount) serveByPath(signaled <-chan struct{}, in *fuse.InHeader, do func(context.Context) error) fuse.Status {
	return m.serve(signaled, in, func(ctx context.Context) error {
		if err := do(ctx); !errors.Is(err, client.ErrStale) {
			return err
		}
		return syscall.ENOENT
	})
}

// FUSE's operation codes.
const (
	opRead  = 15
	opWrite = 16
	opFlush = 25
)

// watch returns when a slow request is over, or is to be interrupted: its caller is killed, has a signal to handle that is meant
// to stop it, or is exiting and has waited long enough.
//
// It polls the caller only after the kernel has reported a signal, and during reads and writes: the kernel reports none
// for those that it runs in the background.
func (m *mount) watch(ctx context.Context, signaled <-chan struct{}, pid, opcode uint32) {
	var exit <-chan struct{}
	for began := time.Now(); ; {
		t, known := threadOf(pid)
		stops, poll, report := t.pending&^harmless != 0, time.After(watchEvery), signaled
		select {
		case <-signaled:
			stops, report = stops || !known, nil
		default:
			if stops = false; opcode != opRead && opcode != opWrite { // a pending signal is blocked
				poll = nil
			}
		}
		if t.killed || stops && time.Since(began) > signalGrace {
			return
		}
		if exit == nil && (t.exiting || !known && opcode == opFlush) { // it gets no signals
			idleCtx, stop := m.client.WhileWriting(ctx, m.exitTimeout(known))
			defer stop()
			exit = idleCtx.Done()
		}
		select {
		case <-poll:
		case <-report:
		case <-exit:
			if ctx.Err() == nil {
				m.gaveUp.Store(new(time.Now()))
			}
			return
		case <-ctx.Done():
			return
		}
	}
}

// exitTimeout returns how long an exiting process waits for servers that do not respond. The process closes its files
// one by one, so after one timeout the rest fail at once.
func (m *mount) exitTimeout(knownToExit bool) time.Duration {
	switch last := m.gaveUp.Load(); {
	case !knownToExit:
		return hiddenCloseWait
	case last != nil && time.Since(*last) < nextCloseWithin:
		return 0
	}
	return exitWait
}

func bit(s syscall.Signal) uint64 { return 1 << (s - 1) }

// harmless are the signals of runtimes, profilers, children and job control. Threading libraries use real-time signals.
var harmless = bit(syscall.SIGURG) | bit(syscall.SIGCHLD) | bit(syscall.SIGWINCH) | bit(syscall.SIGPROF) | bit(syscall.SIGVTALRM) |
	bit(syscall.SIGCONT) | bit(syscall.SIGSTOP) | bit(syscall.SIGTSTP) | bit(syscall.SIGIO) | ^(bit(32) - 1)

// thread is the state of a caller.
type thread struct {
	pending uint64 // signals that it does not block
	killed  bool   // it is about to exit because of a signal, or is closing its files for that
	exiting bool
}

func threadOf(pid uint32) (t thread, known bool) {
	dir := "/proc/" + strconv.FormatUint(uint64(pid), 10)
	status, err := os.ReadFile(dir + "/status")
	stat, statErr := os.ReadFile(dir + "/stat")
	if pid == 0 || err != nil || statErr != nil {
		return thread{}, false
	}
	return parseThread(string(status), string(stat)), true
}

// parseThread reads the files status and stat; see proc(5).
func parseThread(status, stat string) (t thread) {
	const flagsField, exitingFlag, signaledFlag = 6, 0x4, 0x400 // after the name; PF_EXITING, PF_SIGNALED
	var blocked uint64
	for line := range strings.Lines(status) {
		key, value, _ := strings.Cut(line, ":")
		switch mask, _ := strconv.ParseUint(strings.TrimSpace(value), 16, 64); key {
		case "SigPnd", "ShdPnd":
			t.pending |= mask
		case "SigBlk":
			blocked = mask
		}
	}
	t.pending &^= blocked
	t.killed = t.pending&bit(syscall.SIGKILL) != 0
	if fields := strings.Fields(stat[strings.LastIndexByte(stat, ')')+1:]); len(fields) > flagsField {
		flags, _ := strconv.ParseUint(fields[flagsField], 10, 64)
		t.killed, t.exiting = t.killed || flags&signaledFlag != 0, flags&exitingFlag != 0
	}
	return t
}

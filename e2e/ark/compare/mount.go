package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

// mount is the FUSE process of a file system.
type mount struct {
	stage   *stage
	dir     string
	program string
	args    func(dir, scratch string) []string // scratch is a new directory for each start
	remote  *remoteProfile                     // nil: it is never profiled
	proc    *proc                              // nil while nothing is mounted
	release func() bool                        // stops ending it when time is up
}

func arkMount(s *stage, g *gopherwood, program string) *mount {
	const debugAddress = "127.0.0.1:7490"
	return &mount{stage: s, program: program, remote: &remoteProfile{address: debugAddress}, args: func(dir, _ string) []string {
		return []string{"ark", "mount", "--servers", strings.Join(g.addrs, ","), "--debug-address", debugAddress, dir}
	}}
}

func seaweedMount(s *stage, weed string) *mount {
	return &mount{stage: s, program: weed, args: func(dir, scratch string) []string {
		return []string{"mount", "-filer=127.0.0.1:8888", "-replication=002", "-dir=" + dir, "-cacheDir=" + scratch,
			"-localSocket=" + filepath.Join(filepath.Base(scratch), "socket")} // relative, as such paths must be short
	}}
}

// restart mounts the file system with a new process, which has nothing cached.
func (m *mount) restart(ctx context.Context) error {
	m.dir = filepath.Join(m.stage.dir, "mounted")
	if err := errors.Join(m.close(), os.MkdirAll(m.dir, 0o755)); err != nil {
		return err
	}
	scratch, err := os.MkdirTemp(m.stage.dir, "scratch")
	if err == nil {
		err = m.stage.start("mount", m.program, m.args(m.dir, scratch)...)
	}
	if err != nil {
		return err
	}
	p := m.stage.servers[len(m.stage.servers)-1]
	p.remote = m.remote
	m.proc, m.release = p, context.AfterFunc(ctx, func() { _ = p.cmd.Process.Kill() }) // which ends calls that hang
	for !isFUSE(m.dir) {
		select {
		case <-time.After(pollEvery):
		case <-p.ended:
			return errors.New("the file system was not mounted")
		}
	}
	return nil
}

// close unmounts. The process stays on the stage if it has died, so that its log is shown.
func (m *mount) close() error {
	p := m.proc
	if p == nil {
		return nil
	}
	m.proc = nil
	m.release()
	select {
	case <-p.ended:
		_ = detach(m.dir) // it may never have been mounted
		return nil
	default:
	}
	if err := detach(m.dir); err != nil {
		return fmt.Errorf("unmount %s: %w", m.dir, err)
	}
	m.stage.end(p)
	m.stage.servers = slices.DeleteFunc(m.stage.servers, func(other *proc) bool { return other == p })
	return nil
}

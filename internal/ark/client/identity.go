package client

import (
	"os"
	"path/filepath"
	"sync/atomic"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// identity is how a client describes itself to the metadata servers.
type identity struct {
	info          wire.ClientInfo // without the traffic
	read, written atomic.Int64    // bytes of file data
	reported      atomic.Int64    // their sum at the last report
	lastSession   atomic.Uint64
	evicted       atomic.Bool
}

func (id *identity) init(purpose string, uid *uint32) {
	host, _ := os.Hostname() // the servers know the address
	id.info = wire.ClientInfo{Host: label(host), Purpose: label(purpose), Process: namespace.Process{UID: uint32(os.Geteuid()), PID: uint32(os.Getpid())}}
	if uid != nil {
		id.info.Process.UID = *uid
	}
	if len(os.Args) > 0 {
		id.info.Process.Program = label(filepath.Base(os.Args[0]))
	}
}

func label(text string) string { return text[:min(len(text), wire.MaxLabel)] }

// wantsSession reports whether the client should be listed even if it changes nothing.
func (id *identity) wantsSession() bool { return id.info.Purpose != "" || id.read.Load() > 0 }

func (id *identity) hasNews() bool { return id.read.Load()+id.written.Load() != id.reported.Load() }

// describe adds the client's description to a command.
func (id *identity) describe(cmd *wire.Command, level uint16) *wire.Command {
	info := id.info
	info.Read, info.Written = id.read.Load(), id.written.Load()
	id.reported.Store(info.Read + info.Written)
	info.Prompt = level >= topology.LevelLeases
	cmd.Client = &info
	if cmd.Op == wire.OpOpenSession {
		cmd.ID = id.lastSession.Load()
	}
	return cmd
}

// check fails once the client has been evicted.
func (id *identity) check() error {
	if id.evicted.Load() {
		return ErrEvicted
	}
	return nil
}

// Traffic returns the bytes of file data that the client has read and written.
func (c *Client) Traffic() (read, written int64) {
	return c.identity.read.Load(), c.identity.written.Load()
}

// Evicted reports whether the client has learned that an operator has evicted it.
func (c *Client) Evicted() bool { return c.identity.evicted.Load() }

// KeepsTrash reports whether removals go to the trash, and so should name their process in wire.Command.By.
func (c *Client) KeepsTrash() bool { return c.Cluster().Policy.TrashMs != 0 }

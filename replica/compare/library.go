package main

import (
	"context"
	"encoding/binary"
	"io"
	"sync/atomic"
)

// library is a Raft implementation with its settings.
type library struct {
	name  string
	start func(memberConfig) (server, error)
	// readsOnly leaves out the other workloads, for a setting that is about reads.
	readsOnly bool
}

func (l library) runs(w workload) bool { return !l.readsOnly || w.Bytes == 0 && w.InFlight > 0 }

var libraries = []library{
	{name: "replica", start: startReplica},
	{name: "replica-batch", start: startReplicaBatch},
	{name: "replica-lease", start: startReplicaLease, readsOnly: true},
	{name: "replica-async", start: startReplicaAsync},
	{name: "hashicorp", start: startHashicorp},
	{name: "dragonboat", start: startDragonboat},
	{name: "dragonboat-tan", start: startDragonboatTan},
}

const defaultLibraries = "replica,replica-batch,replica-lease,replica-async,hashicorp,dragonboat"

// server is one running member. It is never closed: its process is killed.
type server interface {
	// leads says whether this member takes itself for the leader.
	leads() bool
	// write returns when the command is committed, and applied here. Nobody changes the command.
	write(ctx context.Context, command []byte) error
	// read returns the counter after a quorum has confirmed the leader, or while the leader has a lease.
	read(ctx context.Context) (uint64, error)
}

// counter is the state machine of every library: it counts commands.
type counter struct{ n atomic.Uint64 }

func (c *counter) load(r io.Reader) error {
	var n uint64
	err := binary.Read(r, binary.LittleEndian, &n)
	c.n.Store(n)
	return err
}

// count is a snapshot of a counter.
type count uint64

// WriteTo implements io.WriterTo.
func (c count) WriteTo(w io.Writer) (int64, error) {
	n, err := w.Write(binary.LittleEndian.AppendUint64(nil, uint64(c)))
	return int64(n), err
}

package main

import (
	"context"
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

// hashicorpServer runs hashicorp/raft with raft.DefaultConfig and its log in raft-wal. Two settings in its favor are
// added: BatchApplyCh, and a cache of the last 512 entries. By default it takes no snapshot in the first two minutes.
type hashicorpServer struct {
	r     *raft.Raft
	state hashicorpMachine
}

func startHashicorp(m memberConfig) (server, error) {
	c := raft.DefaultConfig()
	c.LocalID, c.BatchApplyCh, c.LogLevel = raft.ServerID(strconv.Itoa(m.ID)), true, "INFO"
	store, err := wal.Open(m.Dir)
	if err != nil {
		return nil, err
	}
	log, err := raft.NewLogCache(512, store)
	if err != nil {
		return nil, err
	}
	snapshots, err := raft.NewFileSnapshotStore(m.Dir, 2, os.Stderr)
	if err != nil {
		return nil, err
	}
	transport, err := raft.NewTCPTransport(m.Addrs[m.ID-1], nil, 3, 10*time.Second, os.Stderr)
	if err != nil {
		return nil, err
	}
	var members raft.Configuration
	for i, addr := range m.Addrs {
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(strconv.Itoa(i + 1)), Address: raft.ServerAddress(addr)})
	}
	if err := raft.BootstrapCluster(c, log, store, snapshots, transport, members); err != nil {
		return nil, err
	}
	s := &hashicorpServer{}
	s.r, err = raft.NewRaft(c, &s.state, log, store, snapshots, transport)
	return s, err
}

func (s *hashicorpServer) leads() bool { return s.r.State() == raft.Leader }

func (s *hashicorpServer) write(_ context.Context, command []byte) error {
	return s.r.Apply(command, 0).Error()
}

// read uses VerifyLeader, the library's means for a consistent read. It does less than the ReadIndex of the others: it
// does not wait for the state machine, and it counts the response to a heartbeat that was sent before the read began.
func (s *hashicorpServer) read(context.Context) (uint64, error) {
	err := s.r.VerifyLeader().Error()
	return s.state.n.Load(), err
}

// hashicorpMachine implements raft.FSM.
type hashicorpMachine struct{ counter }

func (m *hashicorpMachine) Apply(*raft.Log) any { return m.n.Add(1) }

func (m *hashicorpMachine) Snapshot() (raft.FSMSnapshot, error) {
	return hashicorpSnapshot{count(m.n.Load())}, nil
}

func (m *hashicorpMachine) Restore(r io.ReadCloser) error { return errors.Join(m.load(r), r.Close()) }

type hashicorpSnapshot struct{ count }

func (s hashicorpSnapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := s.WriteTo(sink); err != nil {
		return errors.Join(err, sink.Cancel())
	}
	return sink.Close()
}

func (hashicorpSnapshot) Release() {}

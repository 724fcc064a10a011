package main

import (
	"context"
	"io"
	"log/slog"
	"os"

	"gopherwood/replica"
)

// replicaServer runs package replica with its defaults, which include a snapshot after every 64 MiB of log.
type replicaServer struct {
	r     *replica.Replica
	state replicaMachine
}

func startReplica(m memberConfig) (server, error) { return startReplicaWith(m, replica.Config{}) }

// startReplicaAsync applies commands on a goroutine of their own, as the other libraries always do.
func startReplicaAsync(m memberConfig) (server, error) {
	return startReplicaWith(m, replica.Config{AsyncApply: true})
}

// startReplicaLease lets the leader read without a message while it has a lease. The others always ask a quorum.
func startReplicaLease(m memberConfig) (server, error) {
	return startReplicaWith(m, replica.Config{ReadLease: true})
}

// startReplicaBatch sends at once only the appends that a commit waits for.
func startReplicaBatch(m memberConfig) (server, error) {
	return startReplicaWith(m, replica.Config{BatchAppends: true})
}

func startReplicaWith(m memberConfig, c replica.Config) (server, error) {
	c.Dir, c.ServerID, c.Peers = m.Dir, uint16(m.ID), make(map[uint16]string)
	c.Logger = slog.New(slog.NewTextHandler(os.Stderr, nil))
	for i, addr := range m.Addrs {
		c.Peers[uint16(i+1)] = addr
	}
	s := &replicaServer{}
	var err error
	s.r, err = replica.Start(c, &s.state)
	return s, err
}

func (s *replicaServer) leads() bool { return s.r.Status().Leadership.Mine }

func (s *replicaServer) write(ctx context.Context, command []byte) error {
	_, err := s.r.Do(ctx, command)
	return err
}

func (s *replicaServer) read(ctx context.Context) (uint64, error) {
	err := s.r.Sync(ctx)
	return s.state.n.Load(), err
}

// replicaMachine implements replica.StateMachine.
type replicaMachine struct{ counter }

func (m *replicaMachine) Apply(replica.Command) any   { return m.n.Add(1) }
func (m *replicaMachine) View() (replica.View, error) { return replicaView{count(m.n.Load())}, nil }
func (m *replicaMachine) Restore(r io.Reader) error   { return m.load(r) }

type replicaView struct{ count }

func (replicaView) Close() {}

package main

import (
	"context"
	"io"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/client"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"
)

const dragonboatShard = 1

// dragonboatServer runs one shard of dragonboat with the default engine, without client sessions and without
// snapshots. Its timing has no defaults; it gets replica's.
type dragonboatServer struct {
	host    *dragonboat.NodeHost
	id      uint64
	session *client.Session
}

// startDragonboat keeps the log in Pebble, the default.
func startDragonboat(m memberConfig) (server, error) { return startDragonboatOn(m, nil) }

// startDragonboatTan keeps the log in Tan, dragonboat's own log store.
func startDragonboatTan(m memberConfig) (server, error) { return startDragonboatOn(m, tan.Factory) }

func startDragonboatOn(m memberConfig, log config.LogDBFactory) (server, error) {
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: m.Dir, RaftAddress: m.Addrs[m.ID-1], RTTMillisecond: 20, Expert: config.ExpertConfig{LogDBFactory: log},
	})
	if err != nil {
		return nil, err
	}
	members := make(map[uint64]dragonboat.Target)
	for i, addr := range m.Addrs {
		members[uint64(i+1)] = addr
	}
	s := &dragonboatServer{host: host, id: uint64(m.ID), session: host.GetNoOPSession(dragonboatShard)}
	create := func(_, _ uint64) statemachine.IStateMachine { return &dragonboatMachine{} }
	return s, host.StartReplica(members, false, create, config.Config{
		ShardID: dragonboatShard, ReplicaID: s.id, ElectionRTT: 50, HeartbeatRTT: 5, CheckQuorum: true, PreVote: true,
	})
}

func (s *dragonboatServer) leads() bool {
	leader, _, known, err := s.host.GetLeaderID(dragonboatShard)
	return err == nil && known && leader == s.id
}

func (s *dragonboatServer) write(ctx context.Context, command []byte) error {
	_, err := s.host.SyncPropose(ctx, s.session, command)
	return err
}

func (s *dragonboatServer) read(ctx context.Context) (uint64, error) {
	result, err := s.host.SyncRead(ctx, dragonboatShard, nil)
	n, _ := result.(uint64)
	return n, err
}

// dragonboatMachine implements statemachine.IStateMachine.
type dragonboatMachine struct{ counter }

func (m *dragonboatMachine) Update(statemachine.Entry) (statemachine.Result, error) {
	return statemachine.Result{Value: m.n.Add(1)}, nil
}

func (m *dragonboatMachine) Lookup(any) (any, error) { return m.n.Load(), nil }

func (m *dragonboatMachine) SaveSnapshot(w io.Writer, _ statemachine.ISnapshotFileCollection, _ <-chan struct{}) error {
	_, err := count(m.n.Load()).WriteTo(w)
	return err
}

func (m *dragonboatMachine) RecoverFromSnapshot(r io.Reader, _ []statemachine.SnapshotFile, _ <-chan struct{}) error {
	return m.load(r)
}

func (m *dragonboatMachine) Close() error { return nil }

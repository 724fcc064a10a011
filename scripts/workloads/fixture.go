package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// root is the parent of all znodes that a workload creates.
const root = "/workloads"

// A fixture is the znodes and sessions of one workload on one ensemble.
type fixture struct {
	plan     *plan
	ensemble *ensemble
	useTLS   bool
	created  []string // parents first
	sessions []*session
}

func (p *plan) newFixture(e *ensemble, setup string) *fixture {
	return &fixture{plan: p, ensemble: e, useTLS: setup == setupTLS}
}

// connect opens a session that the caller closes.
func (f *fixture) connect(server int) (*session, error) {
	server %= len(f.ensemble.servers)
	if !f.useTLS {
		return openSession(f.ensemble.servers[server], nil)
	}
	if f.plan.tls == nil {
		return nil, errors.New("give the servers' certificate with -ca")
	}
	return openSession(f.ensemble.tlsServers[server], f.plan.tls)
}

// open opens n sessions, at the servers in turn from the given one on. They end with the fixture.
func (f *fixture) open(n, firstServer int) ([]*session, error) {
	sessions := make([]*session, n)
	err := inParallel(n, maxParallel, func(i int) (err error) {
		sessions[i], err = f.connect(firstServer + i)
		return err
	})
	sessions = slices.DeleteFunc(sessions, func(s *session) bool { return s == nil })
	f.sessions = append(f.sessions, sessions...)
	return sessions, err
}

// create creates znodes that end with the fixture. value returns the data of paths[i]; if it is nil, they have none.
func (f *fixture) create(paths []string, value func(i int) []byte) error {
	if err := f.apply(creations(paths, value)); err != nil {
		return err
	}
	f.created = append(f.created, paths...)
	return nil
}

// fill creates n children of root with random values of a size, and returns their paths and values.
func (f *fixture) fill(n, size int) (paths []string, values [][]byte, err error) {
	for range n {
		values = append(values, randomValue(size))
	}
	paths = children(root, n)
	return paths, values, f.create(paths, func(i int) []byte { return values[i] })
}

// apply runs operations in as few transactions as their size allows, with a session of its own.
func (f *fixture) apply(ops []wire.Op) error {
	s, err := f.connect(0)
	if err != nil {
		return err
	}
	largest := 1
	for _, op := range ops {
		largest = max(largest, len(op.Data))
	}
	for some := range slices.Chunk(ops, max(1, min(opsPerMulti, bytesPerMulti/largest))) {
		if err := s.multi(some); err != nil {
			return errors.Join(err, s.close())
		}
	}
	return s.close()
}

// remove ends the sessions and deletes the znodes, so that they are in no later workload's snapshots.
func (f *fixture) remove() error {
	closeErr := inParallel(len(f.sessions), maxParallel, func(i int) error { return f.sessions[i].close() })
	var ops []wire.Op
	for _, path := range slices.Backward(f.created) {
		ops = append(ops, wire.Op{Type: zk.OpDelete, Path: path, Version: -1})
	}
	if err := errors.Join(closeErr, f.apply(ops)); err != nil {
		return fmt.Errorf("%s: cleaning up: %w", f.ensemble.name, err)
	}
	return nil
}

func creations(paths []string, value func(i int) []byte) []wire.Op {
	ops := make([]wire.Op, len(paths))
	for i, path := range paths {
		ops[i] = wire.Op{Type: zk.OpCreate, Path: path, ACL: zk.OpenACL()}
		if value != nil {
			ops[i].Data = value(i)
		}
	}
	return ops
}

// children returns n paths below a parent.
func children(parent string, n int) []string {
	paths := make([]string, n)
	for i := range paths {
		paths[i] = fmt.Sprintf("%s/n%06d", parent, i)
	}
	return paths
}

func randomValue(size int) []byte {
	value := make([]byte, size)
	rand.Read(value)
	return value
}

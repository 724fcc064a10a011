package main

import (
	"fmt"
	"math/rand/v2"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// A writer sets its znodes in turn, each time to a new incompressible value. Nobody else may set them.
type writer struct {
	session *session
	paths   []string
	value   []byte // the last one written
	random  *rand.ChaCha8
	sets    int
}

func newWriter(s *session, paths []string, size int) *writer {
	seed := [32]byte(randomValue(32))
	return &writer{session: s, paths: paths, value: make([]byte, size), random: rand.NewChaCha8(seed)}
}

// newWriters creates znodes with values of a size, and divides them among n writers.
func newWriters(f *fixture, n, znodes, size int) ([]*writer, error) {
	paths, _, err := f.fill(znodes, size)
	if err != nil {
		return nil, err
	}
	sessions, err := f.open(n, 0)
	if err != nil {
		return nil, err
	}
	writers := make([]*writer, n)
	for i, s := range sessions {
		writers[i] = newWriter(s, paths[i*znodes/n:(i+1)*znodes/n], size)
	}
	return writers, nil
}

// newFollowerWriter creates one small znode, and its writer at a follower.
func newFollowerWriter(f *fixture) (*writer, error) {
	paths, _, err := f.fill(1, smallValue)
	if err != nil {
		return nil, err
	}
	sessions, err := f.open(1, f.ensemble.follower)
	if err != nil {
		return nil, err
	}
	return newWriter(sessions[0], paths, smallValue), nil
}

// set writes the next znode, and checks its new version and size.
func (w *writer) set() error {
	path := w.paths[w.sets%len(w.paths)]
	version := w.sets/len(w.paths) + 1
	w.sets++
	_, _ = w.random.Read(w.value) // it never fails
	var stat zk.Stat
	request := &wire.Op{Type: zk.OpSetData, Path: path, Data: w.value, Version: -1}
	if err := w.session.call(zk.OpSetData, request, func(d *wire.Decoder) { d.Stat(&stat) }); err != nil {
		return err
	}
	if int(stat.Version) != version || int(stat.DataLength) != len(w.value) {
		return fmt.Errorf("%s has version %d and %d bytes, want %d and %d",
			path, stat.Version, stat.DataLength, version, len(w.value))
	}
	return nil
}

// setTimes is n sets.
func (w *writer) setTimes(n int) error {
	for range n {
		if err := w.set(); err != nil {
			return err
		}
	}
	return nil
}

// sets is the workload in which all clients set values of a size. With large values, a round writes a multiple of the
// log between two of Gopherwood's snapshots, so that each has its share of them. ZooKeeper's are rarer, one in at least
// 50,000 writes or 2 GB, so that its median has none.
func sets(size, znodes int) preparation {
	return func(f *fixture) (round, error) {
		writers, err := newWriters(f, clients, znodes, size)
		if err != nil {
			return nil, err
		}
		if size < largeValue {
			return closedLoop(clients, historyDelay, func(client int) error { return writers[client].set() }), nil
		}
		each := f.plan.snapshotBytes/(size*clients) + 1
		return inBatches(each*clients, func() error {
			return inParallel(clients, clients, func(client int) error { return writers[client].setTimes(each) })
		}), nil
	}
}

// serialSet is the workload in which one client of a follower sets a small value.
func serialSet(f *fixture) (round, error) {
	w, err := newFollowerWriter(f)
	if err != nil {
		return nil, err
	}
	return closedLoop(1, historyDelay, func(int) error { return w.set() }), nil
}

package main

import (
	"bytes"
	"errors"
	"slices"

	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// gets is the workload in which each client reads its own value of a size.
func gets(size int) preparation {
	return func(f *fixture) (round, error) {
		paths, values, err := f.fill(clients, size)
		if err != nil {
			return nil, err
		}
		sessions, err := f.open(clients, 0)
		if err != nil {
			return nil, err
		}
		return closedLoop(clients, 0, func(client int) error {
			return sessions[client].expectValue(paths[client], values[client])
		}), nil
	}
}

// multiReads is the workload in which all clients read the same n small values with one request.
func multiReads(n int) preparation {
	return func(f *fixture) (round, error) {
		paths, values, err := f.fill(n, smallValue)
		if err != nil {
			return nil, err
		}
		sessions, err := f.open(clients, 0)
		if err != nil {
			return nil, err
		}
		var request wire.MultiRequest
		for _, path := range paths {
			request.Ops = append(request.Ops, wire.Op{Type: zk.OpGetData, Path: path})
		}
		replies := make([]wire.MultiResponse, clients)
		return closedLoop(clients, 0, func(client int) error {
			reply := &replies[client]
			if err := sessions[client].call(zk.OpMultiRead, &request, reply.Decode); err != nil {
				return err
			}
			if !slices.EqualFunc(reply.Results, values, hasValue) {
				return errors.New("multiRead returned the wrong values")
			}
			return nil
		}), nil
	}
}

func hasValue(result wire.MultiResult, value []byte) bool { return bytes.Equal(result.Data, value) }

// serialSync is the workload in which one client of a follower calls sync.
func serialSync(f *fixture) (round, error) {
	sessions, err := f.open(1, f.ensemble.follower)
	if err != nil {
		return nil, err
	}
	return closedLoop(1, 0, func(int) error { return sessions[0].sync() }), nil
}

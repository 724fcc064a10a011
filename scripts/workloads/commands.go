package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"

	"gopherwood/internal/coord/wire"
)

// listTree is the workload in which "gopherwood ls -R" lists n znodes.
func listTree(n int) preparation {
	return func(f *fixture) (round, error) {
		top := root + "/tree"
		if err := f.create(subtree(top, n), smallRandomValue); err != nil {
			return nil, err
		}
		return func(s *stopwatch) error {
			return closedLoop(1, 0, func(int) error {
				listing, err := runCommand(f, s, "ls", "-R", top)
				if err != nil {
					return err
				}
				return expectCount("descendants", bytes.Count(listing, []byte(top+"/")), n-1)
			})(s)
		}, nil
	}
}

// deleteTree is the workload in which "gopherwood deleteall" deletes n znodes.
func deleteTree(n int) preparation {
	return func(f *fixture) (round, error) {
		tops := children(root, max(1, minDeleted/n))
		var ops []wire.Op
		for _, top := range tops {
			ops = append(ops, creations(subtree(top, n), smallRandomValue)...)
		}
		return func(s *stopwatch) error {
			if err := f.apply(ops); err != nil {
				return err
			}
			if _, err := s.meter.settle(historyDelay); err != nil {
				return err
			}
			s.ops += float64(len(tops))
			return s.measure(historyDelay, func() error { return deleteAll(f, s, tops, n) })
		}, nil
	}
}

// deleteAll deletes subtrees of n znodes each.
func deleteAll(f *fixture, s *stopwatch, tops []string, n int) error {
	for _, top := range tops {
		output, err := runCommand(f, s, "deleteall", "--json", top)
		if err != nil {
			return err
		}
		var result struct{ Deleted int }
		if err := json.Unmarshal(output, &result); err != nil {
			return err
		}
		if err := expectCount("deleted znodes", result.Deleted, n); err != nil {
			return err
		}
	}
	return nil
}

// runCommand runs Gopherwood's command against a follower of either system, and adds its CPU time to the servers'.
func runCommand(f *fixture, s *stopwatch, args ...string) ([]byte, error) {
	command := exec.Command(f.plan.binary, append(args, "--server", f.ensemble.servers[f.ensemble.follower])...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	if err != nil {
		return nil, fmt.Errorf("%v: %w", command, err)
	}
	s.used.cpu += command.ProcessState.UserTime() + command.ProcessState.SystemTime()
	return output, nil
}

// subtree returns the n paths of a tree in which a znode has ten children, parents first.
func subtree(top string, n int) []string {
	const fanOut = 10
	paths := []string{top}
	for i := range n - 1 {
		paths = append(paths, fmt.Sprintf("%s/child-%d", paths[i/fanOut], i%fanOut))
	}
	return paths
}

func smallRandomValue(int) []byte { return randomValue(smallValue) }

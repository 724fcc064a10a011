package shell

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"gopherwood/client"
	"gopherwood/zk"
)

// walkers is how many nodes of one level are read at the same time.
const walkers = 32

// Walk is the paths of a node and of all below it, sorted. Nodes that go meanwhile are left out.
func Walk(ctx context.Context, c *client.Client, root string) ([]string, error) {
	var paths []string
	err := walkStats(ctx, c, root, func(path string, _ zk.Stat) { paths = append(paths, path) })
	slices.Sort(paths)
	return paths, err
}

// leftOutError names the nodes that a walk was not allowed to read.
type leftOutError struct{ paths []string }

// maxLeftOut bounds how many of them the error names.
const maxLeftOut = 50

// Error names them.
func (e *leftOutError) Error() string {
	s := "not authorized to read " + strings.Join(e.paths[:min(len(e.paths), maxLeftOut)], ", ")
	if more := len(e.paths) - maxLeftOut; more > 0 {
		s += fmt.Sprintf(" and %d more", more)
	}
	return s
}

// Unwrap is the code of each.
func (e *leftOutError) Unwrap() error { return zk.ErrNoAuth }

// Partly says of an incomplete listing that it is one. Other errors stay as they are.
func Partly(err error) error {
	if _, ok := errors.AsType[*leftOutError](err); ok {
		return fmt.Errorf("some subtrees were skipped: %w", err)
	}
	return err
}

// walkStats calls visit for a node and all below it, level by level, in order within a level. What it may not read it
// passes over, and names in the end in a leftOutError.
func walkStats(ctx context.Context, c *client.Client, root string, visit func(path string, stat zk.Stat)) error {
	type node struct {
		names []string
		stat  zk.Stat
		err   error
	}
	var denied []string
	for level := []string{root}; len(level) > 0; {
		nodes := make([]node, len(level))
		var wg sync.WaitGroup
		slots := make(chan struct{}, walkers)
		for i, path := range level {
			slots <- struct{}{}
			wg.Go(func() {
				n := &nodes[i]
				n.names, n.stat, n.err = c.Children(ctx, path)
				<-slots
			})
		}
		wg.Wait()
		var next []string
		for i, path := range level {
			n := &nodes[i]
			if errors.Is(n.err, zk.ErrNoNode) && path != root {
				continue
			}
			if errors.Is(n.err, zk.ErrNoAuth) && path != root {
				denied = append(denied, path)
				continue
			}
			if n.err != nil {
				return n.err
			}
			visit(path, n.stat)
			slices.Sort(n.names)
			for _, name := range n.names {
				next = append(next, zk.Join(path, name))
			}
		}
		level = next
	}
	if len(denied) > 0 {
		return &leftOutError{denied}
	}
	return nil
}

package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// Walk is the paths of a node and of all below it, sorted. Nodes that go meanwhile are left out. It is for subtrees
// that are known to fit in memory.
func Walk(ctx context.Context, c *client.Client, root string) ([]string, error) {
	var paths []string
	err := WalkReadable(ctx, c, root, client.WalkOptions{}, func(e client.Entry) error {
		paths = append(paths, e.Path)
		return nil
	})
	slices.Sort(paths)
	return paths, err
}

// WalkReadable is Client.Walk without the nodes that may not be read. If there are any, the error names them, and
// IsPartial reports true for it.
func WalkReadable(ctx context.Context, c *client.Client, root string, o client.WalkOptions, visit func(client.Entry) error) error {
	var denied leftOutError
	err := c.Walk(ctx, root, o, func(e client.Entry) error {
		if e.Denied {
			denied.add(e.Path)
			return nil
		}
		return visit(e)
	})
	if err != nil {
		return err
	}
	return denied.orNil()
}

// leftOutError names the nodes that a walk was not allowed to read.
type leftOutError struct {
	paths []string // the first maxLeftOut in sorted order
	count int
}

func (e *leftOutError) add(path string) {
	e.count++
	if i, _ := slices.BinarySearch(e.paths, path); i < maxLeftOut {
		e.paths = slices.Insert(e.paths[:min(len(e.paths), maxLeftOut-1)], i, path)
	}
}

func (e *leftOutError) orNil() error {
	if e.count == 0 {
		return nil
	}
	return e
}

// Error names them.
func (e *leftOutError) Error() string {
	s := "not authorized to read " + strings.Join(e.paths, ", ")
	if more := e.count - len(e.paths); more > 0 {
		s += fmt.Sprintf(" and %d more", more)
	}
	return s
}

// Unwrap is the code of each.
func (e *leftOutError) Unwrap() error { return zk.ErrNoAuth }

// IsPartial reports whether err says only that a walk has skipped unreadable nodes.
func IsPartial(err error) bool {
	_, ok := errors.AsType[*leftOutError](err)
	return ok
}

// Partly says of an incomplete listing that it is one. Other errors stay as they are.
func Partly(err error) error {
	if IsPartial(err) {
		return fmt.Errorf("some subtrees were skipped: %w", err)
	}
	return err
}

// Progress counts znodes on a terminal while a command takes long. It is for one goroutine.
type Progress struct {
	*cliutil.Progress
	verb  string
	total int64 // 0: unknown
	due   time.Time
}

// NewProgress returns a Progress for the standard error of a command.
func NewProgress(errs io.Writer) *Progress {
	return &Progress{Progress: cliutil.NewProgress(errs, 0), verb: "read", due: time.Now().Add(progressDelay)}
}

// Set says how many nodes are done.
func (p *Progress) Set(nodes int64) {
	if !p.Terminal || time.Now().Before(p.due) {
		return
	}
	line := fmt.Sprintf("%s %d znodes", p.verb, nodes)
	if p.total >= nodes && p.total > 0 {
		line = fmt.Sprintf("%s %d of %d znodes (%d%%)", p.verb, nodes, p.total, 100*nodes/p.total)
	}
	p.Show(line)
	p.due = time.Now().Add(progressInterval)
}

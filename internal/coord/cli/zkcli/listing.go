package zkcli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/zk"
)

func (z *zkCli) ls(ctx context.Context, a zkArgs) error {
	path, watch := a.word(0), z.watching(a, "ls", "[-w]")
	switch {
	case a.has("R") && watch:
		return z.walk(ctx, path)
	case a.has("R"):
		return z.printSubtree(ctx, path)
	case !watch && !a.has("s"):
		return z.printChildren(ctx, path)
	}
	if !watch { // a large listing has no Stat of its own moment anyway
		if stat, _, err := z.c.Exists(ctx, path); err == nil && stat.NumChildren > maxNamesWithStat {
			return z.statIf(a, stat, z.printChildren(ctx, path))
		}
	}
	names, stat, err := z.children(ctx, path, watch)
	if err == nil {
		fmt.Fprintln(z.out, "["+strings.Join(names, ", ")+"]")
	}
	return z.statIf(a, stat, err)
}

// maxNamesWithStat bounds the children that ls -s keeps in memory.
const maxNamesWithStat = 1000

// printChildren prints the sorted names of a node's children on one line, in bounded memory.
func (z *zkCli) printChildren(ctx context.Context, path string) error {
	var names shell.Sorter
	defer names.Close()
	progress := shell.NewProgress(z.stderr)
	err := shell.SortChildren(ctx, z.c, path, &names, progress)
	if progress.Clear(); err != nil {
		return err
	}
	w, separator := bufio.NewWriterSize(z.out, outputBytes), ""
	_ = w.WriteByte('[') // errors stick
	err = names.Each(func(name string) error {
		_, _ = w.WriteString(separator)
		_, err := w.WriteString(name)
		separator = ", "
		return cmp.Or(err, ctx.Err())
	})
	_, _ = w.WriteString("]\n")
	return cmp.Or(err, w.Flush())
}

// outputBytes is the longest output that a watch event cannot interrupt.
const outputBytes = 1 << 20

// Rows of printSubtree are paths whose slashes are replaced, so that they sort in the order of zkCli.walk. No name has
// control characters.
const (
	lastSlash  = "\x01"
	innerSlash = "\x02"
)

// printSubtree prints what zkCli.walk does, without watches, in bounded memory. Like ZooKeeper's shell it fails where
// it would list the children of an unreadable node.
func (z *zkCli) printSubtree(ctx context.Context, root string) error {
	var rows shell.Sorter
	defer rows.Close()
	progress := shell.NewProgress(z.stderr)
	err := z.c.Walk(ctx, root, client.WalkOptions{Progress: progress.Set}, func(e client.Entry) error {
		if e.Depth == 0 {
			return nil
		}
		row, i := strings.ReplaceAll(e.Path, "/", innerSlash), strings.LastIndexByte(e.Path, '/')
		if e.Denied {
			if err := rows.Add(row + lastSlash); err != nil {
				return err
			}
		}
		return rows.Add(row[:i] + lastSlash + row[i+1:])
	})
	if progress.Clear(); err != nil {
		return err
	}
	w, toPath := bufio.NewWriterSize(z.out, outputBytes), strings.NewReplacer(lastSlash, "/", innerSlash, "/")
	fmt.Fprintln(w, root)
	err = rows.Each(func(row string) error {
		if denied, ok := strings.CutSuffix(row, lastSlash); ok {
			return &client.Error{Op: "children", Path: toPath.Replace(denied), Cause: zk.ErrNoAuth}
		}
		_, _ = w.WriteString(toPath.Replace(row)) // errors stick
		return cmp.Or(w.WriteByte('\n'), ctx.Err())
	})
	return cmp.Or(err, w.Flush())
}

// children are sorted.
func (z *zkCli) children(ctx context.Context, path string, watch bool) (names []string, stat zk.Stat, err error) {
	var w *client.Watch
	if watch {
		names, stat, w, err = z.c.ChildrenW(ctx, path)
	} else {
		names, stat, err = z.c.Children(ctx, path)
	}
	z.watch(w, path, zk.WatcherChildren)
	slices.Sort(names)
	return names, stat, err
}

// walk prints and watches a subtree in ZooKeeper's order: all children of a node, and then what is below each of them.
func (z *zkCli) walk(ctx context.Context, root string) error {
	if _, _, err := z.read(ctx, root, true); err != nil {
		return err
	}
	fmt.Fprintln(z.out, root)
	for todo := []string{root}; len(todo) > 0; {
		parent := todo[len(todo)-1]
		names, _, err := z.children(ctx, parent, true)
		if err != nil && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		for i, name := range names {
			names[i] = zk.Join(parent, name)
			fmt.Fprintln(z.out, names[i])
		}
		slices.Reverse(names)
		todo = append(todo[:len(todo)-1], names...)
	}
	return nil
}

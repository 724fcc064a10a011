package history

import (
	"context"
	"slices"

	"gopherwood/history/change"
	"gopherwood/zk"
)

// Difference is a znode whose existence, data, ACL or kind is not the same at two points, or may not be, because an
// image is withheld or excluded. The images are from next to the znode's first and last change, so the counters of its
// children may be those of another time; a View has the exact Stat.
type Difference struct {
	Path          string
	Before, After *change.Node // nil: it did not exist
}

// Diff is how the tree differs between two points.
type Diff struct {
	Nodes    []Difference // each before its children, and siblings by name
	Withheld int          // changes whose paths the reader may not see
}

// Diff compares the znodes that f's path and scope select at the zxids from and to. Either may be the later one, or
// Latest.
func (c *Client) Diff(ctx context.Context, f change.Filter, from, to int64) (*Diff, error) {
	read := change.Filter{Path: f.Path, Scope: f.Scope}
	if f.Scope == change.ScopeChildren {
		read.Scope = change.ScopeSubtree // for the children's data
	}
	nodes, held := make(map[string]Difference), c.newBudget()
	withheld, err := c.scan(ctx, read, min(from, to), max(from, to), func(_ *change.Transaction, ch *change.Change) error {
		if f.Scope == change.ScopeChildren && ch.Path != f.Path && zk.Parent(ch.Path) != f.Path {
			return nil
		}
		d, seen := nodes[ch.Path]
		was := d.size()
		if !seen {
			d = Difference{Path: ch.Path, Before: ch.Before}
		}
		if d.After = ch.After; d.size() == 0 {
			delete(nodes, d.Path)
		} else {
			nodes[d.Path] = d
		}
		return held.add(d.size() - was)
	})
	if err != nil {
		return nil, err
	}
	diff := &Diff{Withheld: withheld}
	for _, d := range nodes {
		if from > to {
			d.Before, d.After = d.After, d.Before
		}
		if !same(d.Before, d.After) {
			diff.Nodes = append(diff.Nodes, d)
		}
	}
	slices.SortFunc(diff.Nodes, func(a, b Difference) int { return comparePaths(a.Path, b.Path) })
	return diff, nil
}

// size is the memory that d needs: none if the znode existed at neither point.
func (d Difference) size() int {
	if d.Before == nil && d.After == nil {
		return 0
	}
	return nodeOverhead + len(d.Path) + dataBytes(d.Before) + dataBytes(d.After)
}

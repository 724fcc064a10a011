package history

import (
	"context"
	"errors"
	"slices"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// walk reads the live znodes in r's scope. It need not be atomic: a znode that it misses or misreads has changed since
// the view's zxid, and so is in the history.
func (v *View) walk(ctx context.Context, r *rewinder) error {
	for level := []string{r.top}; len(level) > 0; {
		var next []string
		for paths := range slices.Chunk(level, walkReads) {
			nodes, names := make([]*pastNode, len(paths)), make([][]string, len(paths))
			g, ctx := errgroup.WithContext(ctx)
			for i, path := range paths {
				g.Go(func() (err error) {
					nodes[i], names[i], err = v.readLive(ctx, path, r.scope != change.ScopeNode)
					return err
				})
			}
			if err := g.Wait(); err != nil {
				return err
			}
			for i, path := range paths {
				if err := r.set(path, nodes[i]); err != nil {
					return err
				}
				for _, name := range names[i] {
					next = append(next, zk.Join(path, name))
					if err := r.set(next[len(next)-1], &pastNode{}); err != nil {
						return err
					}
				}
			}
		}
		if level = next; r.scope != change.ScopeSubtree {
			break
		}
	}
	return nil
}

// walkChildren is walk for a shallow rewinder. The children's Stats come with the listing.
func (v *View) walkChildren(ctx context.Context, r *rewinder) error {
	top, _, err := v.readLive(ctx, r.top, false)
	if err == nil && top != nil && top.stat.NumChildren > 0 {
		ctx, cancel := context.WithTimeout(ctx, v.c.options.Timeout)
		defer cancel()
		err = v.conn.Describe(ctx, r.top, func(e client.Entry) error {
			return r.set(e.Path, &pastNode{stat: e.Stat, withheld: e.Denied})
		})
	}
	switch {
	case errors.Is(err, zk.ErrNoNode):
		top = nil
	case errors.Is(err, zk.ErrNoAuth):
		top = &pastNode{withheld: true}
	case err != nil:
		return err
	}
	return r.set(r.top, top)
}

// readLive returns a znode, which is nil if it is missing, and the names of its children if list is set.
func (v *View) readLive(ctx context.Context, path string, list bool) (n *pastNode, names []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, v.c.options.Timeout)
	defer cancel()
	n = &pastNode{}
	n.data, n.stat, err = v.conn.Get(ctx, path)
	if err == nil && list && n.stat.NumChildren > 0 {
		names, _, err = v.conn.Children(ctx, path)
	}
	switch {
	case errors.Is(err, zk.ErrNoNode):
		return nil, nil, nil
	case errors.Is(err, zk.ErrNoAuth):
		return &pastNode{withheld: true}, nil, nil
	}
	return n, names, err
}

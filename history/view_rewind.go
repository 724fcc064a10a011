package history

import (
	"context"
	"errors"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// rewinder turns live znodes into earlier ones. It gets the changes since then, oldest first; for each znode, the first
// image that precedes a change is the one wanted.
//
// Changes that are withheld do not mislead it. The first change of a readable znode is always visible, and so are the
// creation and deletion of its children for as long as it stays readable.
type rewinder struct {
	top   string
	scope change.Scope // with ScopeChildren, only the existence of the children matters
	// shallow narrows ScopeSubtree to the top and its children, without their data.
	shallow bool

	nodes map[string]*pastNode
	held  budget
	paths []string // the result of finish, each before its children
}

// pastNode is a znode on its way from the live state to the earlier one.
type pastNode struct {
	data []byte
	stat zk.Stat

	settled  bool             // its own first change has been taken back
	created  bool             // that was its creation
	counters *change.Counters // from before the first change of a child, if that came earlier

	withheld   bool // nothing is known but that it existed
	excluded   bool // its data is unknown
	unrecorded bool // its data and Stat change without a record
}

// errRewound ends the scan when no later change matters.
var errRewound = errors.New("rewound")

// set replaces the znode at path; nil removes it.
func (r *rewinder) set(path string, n *pastNode) error {
	size := 0
	if old := r.nodes[path]; old != nil {
		size -= nodeOverhead + len(path) + len(old.data)
		delete(r.nodes, path)
	}
	if n != nil {
		size += nodeOverhead + len(path) + len(n.data)
		r.nodes[path] = n
	}
	return r.held.add(size)
}

func (r *rewinder) takeBack(_ *change.Transaction, c *change.Change) error {
	if c.Parent != nil && c.Path != r.top && r.wants(zk.Parent(c.Path)) {
		if err := r.takeBackCounters(zk.Parent(c.Path), c.Parent); err != nil {
			return err
		}
	}
	if !r.wants(c.Path) {
		return nil
	}
	live := r.nodes[c.Path]
	switch {
	case live != nil && live.settled:
		if live.created && c.Op == change.OpDelete {
			return r.set(c.Path, nil) // its next change can only be another create
		}
		live.withheld = live.withheld || r.hidesChildren(c)
		return nil
	case live == nil:
		live = &pastNode{}
	}
	n := &pastNode{settled: true, created: c.Before == nil, counters: live.counters}
	if b := c.Before; b != nil && (r.scope == change.ScopeSubtree || c.Path == r.top) {
		n.data, n.stat, n.excluded = b.Data, b.Stat, b.Excluded
		// What was hidden from the walk is missing, even if the ACL has been relaxed since.
		n.withheld = b.Withheld || live.withheld || r.hidesChildren(c)
		if b.Excluded && live.stat.Mzxid == b.Stat.Mzxid && live.stat.Version == b.Stat.Version && live.stat.Mzxid != 0 {
			n.data, n.excluded = live.data, false
		}
		if r.shallow {
			n.data, n.excluded = nil, false
		}
	}
	if err := r.set(c.Path, n); err != nil {
		return err
	}
	if c.Path == r.top && (r.scope == change.ScopeNode || n.created) {
		return errRewound
	}
	return nil
}

// wants reports whether a znode that the scan has come across is in r's scope.
func (r *rewinder) wants(path string) bool {
	return path == r.top || r.scope != change.ScopeNode && (!r.shallow || zk.Parent(path) == r.top)
}

// hidesChildren reports whether changes of children that matter may be withheld after c.
func (r *rewinder) hidesChildren(c *change.Change) bool {
	return r.scope != change.ScopeNode && c.After != nil && c.After.Withheld
}

func (r *rewinder) takeBackCounters(path string, p *change.Parent) error {
	n := r.nodes[path]
	if n == nil { // it is deleted later
		n = &pastNode{}
		if err := r.set(path, n); err != nil {
			return err
		}
	}
	if !n.settled && n.counters == nil {
		n.counters, n.withheld = new(p.Before), n.withheld || isRedacted(p)
	}
	return nil
}

// isRedacted reports whether the server has cleared p, because the reader may not list the parent.
func isRedacted(p *change.Parent) bool { return p.Before == change.Counters{} && p.After == p.Before }

// finish lists the znodes that existed at zxid, except for the descendants of withheld ones, and completes their Stat.
// It returns one that is newer than zxid although no change has said so, or "".
func (r *rewinder) finish(zxid int64) (unexplained string) {
	if top := r.nodes[r.top]; top == nil || top.created {
		return ""
	}
	hidden := ""
	for _, path := range slices.SortedFunc(maps.Keys(r.nodes), comparePaths) {
		n := r.nodes[path]
		if n.created || hidden != "" && change.Within(path, hidden) {
			continue
		}
		if r.paths = append(r.paths, path); n.withheld {
			hidden = path
			continue
		}
		if n.counters != nil {
			image := change.Node{Stat: n.stat}
			image.SetCounters(*n.counters)
			n.stat = image.Stat
		}
		n.unrecorded = isQuotaStats(path) || path == configPath && n.stat.Mzxid > zxid
		if max(n.stat.Czxid, n.stat.Mzxid, n.stat.Pzxid) > zxid && !n.unrecorded {
			return path
		}
	}
	return ""
}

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

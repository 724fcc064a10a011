package masters

import (
	"cmp"
	"context"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// obstacle keeps a request from being served yet. The server that has the request removes it and tries again, so
// clients only see a delay.
type obstacle struct {
	leased    []namespace.HeldLease // recalls that have to end
	delegated []namespace.Inode     // or else directories to recall
	inline    namespace.Inode       // or else a file whose data have to be in a chunk
	uncounted namespace.Inode       // or else a directory whose usage has to be known
}

func delegationObstacle(c *namespace.Conflicts) *obstacle {
	if dirs := c.Stop(); len(dirs) > 0 {
		return &obstacle{delegated: dirs}
	}
	return nil
}

// obstacleToCommand returns what keeps a session's command from being applied, or nil. It changes nothing.
func (v *value) obstacleToCommand(c *wire.Command) *obstacle {
	if conflicts := v.delegations().Watch(c.Holder); conflicts != nil {
		v.visitSubjects(c, conflicts)
		if o := delegationObstacle(conflicts); o != nil {
			return o
		}
	}
	if dir := v.uncountedMove(c); dir != 0 {
		return &obstacle{uncounted: dir}
	}
	var a namespace.Attr
	switch {
	case opensForChunks(c) && !opensByInode(c):
		a, _ = v.find(c.Path)
	case opensForChunks(c) || c.Op == wire.OpTruncate:
		a, _ = v.pins().Stat(c.Inode)
	}
	if a.Inline && (c.Op == wire.OpOpen || a.Moving != 0) {
		return &obstacle{inline: a.ID}
	}
	return nil
}

// visitSubjects looks up all that a command names.
func (v *value) visitSubjects(c *wire.Command, conflicts *namespace.Conflicts) {
	moves := c.Op == wire.OpRemove || c.Op == wire.OpRename || c.Op == wire.OpRenameAt || c.Op == wire.OpSetQuota
	visit := func(a namespace.Attr, err error) {
		if conflicts.Add(a.ID); err == nil && moves && a.Kind == namespace.Dir {
			conflicts.AddBelow(a.ID)
		}
	}
	for _, p := range []string{c.Path, c.To} {
		if p != "" {
			visit(v.resolve(&wire.Query{Path: p, NoFollow: true}))
			a, _ := v.find(p)
			conflicts.Add(a.ID)
		}
	}
	for _, e := range []namespace.Entry{{Dir: c.Dir, Name: c.Name}, {Dir: c.ToDir, Name: c.ToName}} {
		if e.Dir != 0 {
			visit(v.names.Lookup(e.Dir, e.Name))
		}
	}
	for _, item := range c.Items {
		if item.To != "" {
			visit(v.resolve(&wire.Query{Path: item.To, NoFollow: true}))
		}
	}
	conflicts.Add(c.Inode)
}

// obstacleToQuery returns what makes the answer to a query void, or nil. A client that asks about a missing chunk
// then reads it again.
func obstacleToQuery(q *wire.Query, r *wire.QueryResult, conflicts *namespace.Conflicts) *obstacle {
	conflicts.Add(r.Attr.ID)
	if o := delegationObstacle(conflicts); o != nil {
		return o
	}
	if r.Attr.Inline && q.Range != nil {
		return &obstacle{inline: r.Attr.ID}
	}
	return nil
}

// obstacles removes the obstacles that a server's requests meet.
type obstacles struct {
	m     *Master
	peers *peers
}

// retryAfter removes an obstacle in the background, and then calls retry. It refuses r if that fails.
func (all obstacles) retryAfter(o *obstacle, r *wire.Request, retry func()) {
	go func() {
		if err := all.remove(all.m.ctx, o); err != nil {
			r.Refuse(err)
			return
		}
		retry()
	}()
}

func (all obstacles) remove(ctx context.Context, o *obstacle) error {
	if len(o.leased) > 0 {
		return all.awaitRelease(ctx, o.leased)
	}
	if len(o.delegated) > 0 {
		return recaller{all}.recall(ctx, o.delegated)
	}
	if o.uncounted != 0 { // the retry meets it again until it is complete
		_, err := all.call(ctx, &wire.Command{Op: wire.OpCount, Inode: o.uncounted})
		return err
	}
	return inlineMover{all}.move(ctx, o.inline)
}

// call proposes a command of this server's own, and waits for the result.
func (all obstacles) call(ctx context.Context, c *wire.Command) (*wire.Result, error) {
	c.Level = c.NeededLevel()
	d, err := all.m.r.Do(ctx, codec.Append(nil, c))
	if err = cmp.Or(err, all.m.state.Err()); err != nil {
		return nil, errUnavailable(err)
	}
	return d.(*wire.Result), nil
}

func errUnavailable(cause error) error {
	return wire.Refused(wire.NotReady, "the metadata servers are temporarily unavailable: %v", cause)
}

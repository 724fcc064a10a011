package state

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Obstacle keeps a request from being served yet. The server that has the request removes it and tries again, so
// clients only see a delay.
type Obstacle struct {
	Leased    []namespace.HeldLease // recalls that have to end
	Delegated []namespace.Inode     // or else directories to recall
	Inline    namespace.Inode       // or else a file whose data have to be in a chunk
	Uncounted namespace.Inode       // or else a directory whose usage has to be known
}

func delegationObstacle(c *namespace.Conflicts) *Obstacle {
	if dirs := c.Stop(); len(dirs) > 0 {
		return &Obstacle{Delegated: dirs}
	}
	return nil
}

// obstacleToCommand returns what keeps a session's command from being applied, or nil. It changes nothing.
func (v *value) obstacleToCommand(c *wire.Command) *Obstacle {
	if conflicts := v.delegations().Watch(c.Holder); conflicts != nil {
		v.visitSubjects(c, conflicts)
		if o := delegationObstacle(conflicts); o != nil {
			return o
		}
	}
	if dir := v.uncountedMove(c); dir != 0 {
		return &Obstacle{Uncounted: dir}
	}
	var a namespace.Attr
	switch {
	case opensForChunks(c) && !opensByInode(c):
		a, _ = v.find(c.Path)
	case opensForChunks(c) || c.Op == wire.OpTruncate:
		a, _ = v.pins().Stat(c.Inode)
	}
	if a.Inline && (c.Op == wire.OpOpen || a.Moving != 0) {
		return &Obstacle{Inline: a.ID}
	}
	return nil
}

// visitSubjects looks up all that a command names.
func (v *value) visitSubjects(c *wire.Command, conflicts *namespace.Conflicts) {
	moves := c.Op == wire.OpRemove || c.Op == wire.OpRename || c.Op == wire.OpRenameAt || c.Op == wire.OpSetQuota
	visit := func(a namespace.Attr, err error) {
		conflicts.Add(a.ID)
		if err == nil && moves && a.Kind == namespace.Dir {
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

package arkfs

import (
	"context"
	"errors"
	"fmt"
	"io/fs"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// changeEntry makes a random change by inode, as a mount does. That recalls few of its own leases.
func (d *sharedNames) changeEntry(s *scene, m *peer) {
	at := s.anySlot()
	switch s.Rand.IntN(6) {
	case 0, 1:
		d.create(s, m, at)
	case 2:
		d.rename(s, m, at, s.slotLike(at))
	case 3:
		from, to := s.anyMove()
		d.rename(s, m, from, to)
	default:
		cmd := &wire.Command{Op: wire.OpUnlinkAt, Dir: d.dirs[at.dir], Name: entryNames[at.name]}
		if at.name == emptyDir {
			cmd.Flags = wire.IsDir
		}
		d.change(s, m, cmd, fmt.Sprint("remove ", at), func(n *nameState) bool { return n.remove(at) })
	}
}

// anySlot returns the slot of a file or an empty directory.
func (s *scene) anySlot() slot { return slot{s.Rand.IntN(dirCount), s.Rand.IntN(childDir)} }

// slotLike returns a slot for the same kind of inode.
func (s *scene) slotLike(at slot) slot {
	if at.name != emptyDir {
		at.name = s.Rand.IntN(emptyDir)
	}
	return slot{s.Rand.IntN(dirCount), at.name}
}

// anyMove returns the slots of movingDir, in a random order.
func (s *scene) anyMove() (from, to slot) {
	both := shuffled(s.Rand, []slot{{innerDir, childDir}, {outsideDir, childDir}})
	return both[0], both[1]
}

func (d *sharedNames) creation(at slot) *wire.Command {
	cmd := &wire.Command{Op: wire.OpCreateAt, Dir: d.dirs[at.dir], Name: entryNames[at.name], Node: &wire.Node{}}
	if at.name == emptyDir {
		cmd.Node.Kind = namespace.Dir
	}
	return cmd
}

func (d *sharedNames) create(s *scene, m *peer, at slot) {
	op := d.begin(m.name)
	made, err := m.core.Change(m.ctx, d.creation(at))
	if errors.Is(err, fs.ErrExist) {
		d.end(op, fmt.Sprint(at, " exists"), func(n *nameState) bool { return *n.at(at) != 0 })
		return
	}
	s.Must(err, "create")
	d.end(op, fmt.Sprint("create ", at, " as ", made[0].ID), func(n *nameState) bool {
		free := *n.at(at) == 0
		*n.at(at) = made[0].ID
		return free
	})
}

func (d *sharedNames) rename(s *scene, m *peer, from, to slot) {
	cmd := &wire.Command{
		Op: wire.OpRenameAt, Dir: d.dirs[from.dir], Name: entryNames[from.name],
		ToDir: d.dirs[to.dir], ToName: entryNames[to.name],
	}
	d.change(s, m, cmd, fmt.Sprint("rename ", from, " to ", to), func(n *nameState) bool { return n.rename(from, to) })
}

// change sends a command, and sometimes gives up on it early. apply reports whether the command finds its entry.
func (d *sharedNames) change(s *scene, p *peer, cmd *wire.Command, text string, apply func(*nameState) bool) {
	ctx := p.ctx
	if s.OneIn(4) && d.timeouts.Add(1) <= maxNameTimeouts {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, bubble.UpTo(s.Rand, callLatencies*s.Net.Latency()))
		defer cancel()
	}
	op := d.begin(p.name)
	_, err := p.core.Change(ctx, cmd)
	if err != nil && ctx.Err() != nil {
		s.CountSilently("client: timed-out change of a name")
		d.abandon(op, text+": timed out", apply)
		return
	}
	found := s.found(err, text)
	d.end(op, fmt.Sprint(text, ": ", found), func(n *nameState) bool { return apply(n) == found })
}

// changePath makes a random change by path. That recalls the sender's own leases too.
func (d *sharedNames) changePath(s *scene, p *peer) {
	at := s.anySlot()
	path, reaches := d.anyPath(s, at)
	switch s.Rand.IntN(3) {
	case 0:
		from, to := s.anyMove()
		cmd := &wire.Command{Op: wire.OpRename, Path: d.paths[from.dir] + "/child", To: d.paths[to.dir] + "/child"}
		d.change(s, p, cmd, "rename "+cmd.Path, func(n *nameState) bool { return n.rename(from, to) })
	case 1:
		d.replace(s, p, slot{at.dir, firstFile})
	default:
		cmd := &wire.Command{Op: wire.OpRemove, Path: path}
		d.change(s, p, cmd, "remove "+path, func(n *nameState) bool { return reaches(n) && n.remove(at) })
	}
}

// anyPath returns a path that may lead to a slot, and a function that reports whether it does.
func (d *sharedNames) anyPath(s *scene, at slot) (path string, reaches func(*nameState) bool) {
	if at.dir != movingDir {
		return d.paths[at.dir] + "/" + entryNames[at.name], func(*nameState) bool { return true }
	}
	via, _ := s.anyMove()
	return d.paths[via.dir] + "/child/" + entryNames[at.name], func(n *nameState) bool { return *n.at(via) != 0 }
}

func (d *sharedNames) replace(s *scene, p *peer, at slot) {
	path, reaches := d.anyPath(s, at)
	op := d.begin(p.name)
	r, err := p.core.Do(p.ctx, &wire.Command{
		Op: wire.OpMknod, Path: path, Replace: true,
		Node: &wire.Node{Kind: namespace.FIFO},
	})
	if !s.found(err, "replace") {
		d.end(op, "no directory for "+path, func(n *nameState) bool { return !reaches(n) })
		return
	}
	d.end(op, fmt.Sprint("replace ", path, " by ", r.Files[0].ID), func(n *nameState) bool {
		*n.at(at) = r.Files[0].ID
		return reaches(n)
	})
}

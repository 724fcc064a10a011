package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strconv"
	"sync/atomic"

	"gopherwood/internal/ark/filecache"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/sim/bubble"
)

// sharedNames is a directory that one mount works in, while other clients intrude.
type sharedNames struct {
	nameHistory
	top string // the path of the directory above it, unless that has been renamed
	dir namespace.Inode
	via []namespace.Entry
}

// mounted is a peer that uses a sharedNames as a kernel does.
type mounted struct {
	*peer
	*sharedNames
	open []*filecache.Handle
}

// shareNames checks that delegations can't be noticed, except by their holder when it was cut off.
func shareNames(s *scene) (all []outcome) {
	mounts := make([]*mounted, 2)
	for i := range mounts {
		mounts[i] = &mounted{peer: s.newPeer(fmt.Sprint("mount ", i), 0)}
	}
	for round := range nameRounds {
		d := s.newSharedNames(s.path(round))
		for _, m := range mounts {
			m.sharedNames = d
		}
		s.contend(d, mounts[round%2], mounts[1-round%2])
		s.Must(d.check(), "share names")
		s.CountSilently("check: linearizable names")
	}
	s.did(mounts[1].Close(), "close a mount")
	return s.killHolder(mounts[0])
}

func (s *scene) newSharedNames(top string) *sharedNames {
	s.did(s.anyPeer().MkdirAll(s.ctx, top+"/d", 0o755), "make %s", top)
	d := &sharedNames{top: top, dir: s.stat(top + "/d").ID}
	above := s.stat(top)
	d.via = []namespace.Entry{{Dir: above.ID, Name: "d", ID: d.dir}, {Dir: above.Parent, Name: top[len(sharedDir)+1:], ID: above.ID}}
	return d
}

// contend runs a holder, which may be cut off for a while, beside another mount and a client that uses paths.
func (s *scene) contend(d *sharedNames, holder, other *mounted) {
	var finished atomic.Bool
	roles := []func(*scene){
		func(s *scene) {
			defer finished.Store(true)
			holder.work(s, holderSteps, nameCount-1)
		},
		func(s *scene) { // it goes on while the holder's other thread waits for the servers
			for ; !finished.Load(); s.think() {
				holder.lookup(s, nameCount-1)
			}
		},
		func(s *scene) {
			if s.sleep(bubble.UpTo(s.Rand, maxPause/2)); s.OneIn(2) {
				s.Count("fault: frozen client", holder.name)
				holder.gate.freeze()
				s.sleep(bubble.UpTo(s.Rand, maxFreeze))
				holder.gate.thaw()
			}
		},
		func(s *scene) {
			s.sleep(bubble.UpTo(s.Rand, maxPause))
			other.work(s, intruderSteps, nameCount)
		},
		func(s *scene) {
			s.sleep(bubble.UpTo(s.Rand, maxPause))
			d.usePaths(s, s.anyPeer())
		},
	}
	s.each(len(roles), func(s *scene, i int) { roles[i](s) })
}

// work changes the first names of the directory, and syncs it.
func (m *mounted) work(s *scene, steps, names int) {
	for range steps {
		i := s.Rand.IntN(names)
		switch id, ok := m.lookup(s, i); {
		case !ok:
		case id == 0:
			m.create(s, i)
		case s.OneIn(5):
			m.rename(s, i, s.Rand.IntN(names))
		default:
			m.unlink(s, i)
		}
		if len(m.open) > 0 && s.OneIn(3) {
			m.closeFiles(s)
		}
		s.sleep(bubble.UpTo(s.Rand, maxThinkTime>>s.Rand.IntN(8)))
	}
	m.closeFiles(s)
}

func (m *mounted) lookup(s *scene, i int) (_ namespace.Inode, ok bool) {
	op := m.begin(m.name, i)
	if id, ok := m.core.Names().Cached(m.dir, strconv.Itoa(i)); ok {
		s.CountSilently("client: cached lookup")
		m.end(op, fmt.Sprintf("%d is cached as %d", i, id), func(d *directory) bool { return d.names[i] == id })
		return id, true
	}
	m.core.Names().Cover(m.dir)
	r, err := m.core.Names().Ask(m.ctx, &wire.Query{Inode: m.dir, Name: strconv.Itoa(i), Via: m.via})
	s.found(err, "look up")
	id, moved := r.Attr.ID, len(r.Moved) > 0
	m.end(op, fmt.Sprintf("%d is %d; moved: %v", i, id, moved), func(d *directory) bool { return d.names[i] == id && d.moved == moved })
	return id, true
}

// found reports whether a call has succeeded. It may only fail for a missing name.
func (s *scene) found(err error, what string) bool {
	if !errors.Is(err, fs.ErrNotExist) {
		s.Must(err, what)
	}
	return err == nil
}

func (m *mounted) create(s *scene, i int) {
	op := m.begin(m.name, i)
	h, err := m.createFile(strconv.Itoa(i))
	if errors.Is(err, fs.ErrExist) {
		m.end(op, fmt.Sprint(i, " exists"), func(d *directory) bool { return d.names[i] != 0 })
		return
	}
	s.Must(err, "create")
	id := h.Attr().ID
	m.open = append(m.open, h)
	m.end(op, fmt.Sprint("create ", i, " as ", id), func(d *directory) bool {
		free := d.names[i] == 0
		d.names[i] = id
		return free
	})
	s.Must(h.Write(m.ctx, s.fill(patternBytes), 0), "write a new file")
}

func (m *mounted) createFile(name string) (*filecache.Handle, error) {
	cmd := &wire.Command{Op: wire.OpCreateAt, Flags: wire.Opens, Dir: m.dir, Name: name, Node: &wire.Node{}, Set: &namespace.Update{}}
	h, _, err := m.cache.Create(m.ctx, cmd, filecache.Access{Writes: true})
	return h, err
}

func (m *mounted) closeFiles(s *scene) {
	for _, h := range m.open {
		s.did(h.Sync(m.ctx), "%s closes %d", m.name, h.Attr().ID)
		h.Close()
	}
	m.open = nil
}

func (m *mounted) unlink(s *scene, i int) {
	op := m.begin(m.name, i)
	_, err := m.core.Change(m.ctx, &wire.Command{Op: wire.OpUnlinkAt, Dir: m.dir, Name: strconv.Itoa(i)})
	m.endRemoval(op, s.found(err, "unlink"))
}

func (d *sharedNames) endRemoval(op *nameOp, found bool) {
	d.end(op, fmt.Sprint("remove ", op.name, ": ", found), func(d *directory) bool {
		had := d.names[op.name] != 0
		d.names[op.name] = 0
		return had == found
	})
}

func (m *mounted) rename(s *scene, from, to int) {
	op := m.begin(m.name, -1)
	_, err := m.core.Change(m.ctx, &wire.Command{Op: wire.OpRenameAt, Dir: m.dir, Name: strconv.Itoa(from), ToDir: m.dir, ToName: strconv.Itoa(to)})
	found := s.found(err, "rename")
	m.end(op, fmt.Sprint("rename ", from, " to ", to, ": ", found), func(d *directory) bool {
		id := d.names[from]
		if id != 0 {
			d.names[from] = 0
			d.names[to] = id
		}
		return (id != 0) == found
	})
}

// usePaths is a client that knows no delegations.
func (d *sharedNames) usePaths(s *scene, p *peer) {
	top, other := d.top, d.top+".moved"
	for range intruderSteps {
		i := s.Rand.IntN(nameCount)
		op, path := d.begin(p.name, i), fmt.Sprint(top, "/d/", i)
		switch s.Rand.IntN(4) {
		case 0:
			s.did(p.Rename(s.ctx, top, other), "rename %s", top)
			top, other = other, top
			d.end(op, "move", func(d *directory) bool { d.moved = !d.moved; return true })
		case 1:
			d.endRemoval(op, s.found(p.Remove(s.ctx, path), "remove"))
		case 2:
			r, err := p.core.Do(s.ctx, &wire.Command{Op: wire.OpMknod, Level: topology.LevelIntegrity, Path: path, Node: &wire.Node{Kind: namespace.FIFO}, Replace: true})
			s.Must(err, "replace")
			d.end(op, fmt.Sprint("replace ", i, " by ", r.Files[0].ID), func(d *directory) bool { d.names[i] = r.Files[0].ID; return true })
		default:
			r, err := p.core.Ask(s.ctx, &wire.Query{Path: top + "/d", List: true, Count: nameCount})
			s.Must(err, "list")
			var names [nameCount]namespace.Inode
			for i := range names {
				if at := slices.Index(r.Names, strconv.Itoa(i)); at >= 0 {
					names[i] = r.Attrs[at].ID
				}
			}
			d.end(op, fmt.Sprint("list ", names), func(d *directory) bool { return d.names == names })
		}
		s.think()
	}
}

// killHolder kills a mount that has a delegation. What it has closed must be there.
func (s *scene) killHolder(m *mounted) (all []outcome) {
	m.sharedNames = s.newSharedNames(s.path(nameRounds))
	for i := range nameCount {
		m.lookup(s, i)
		h, err := m.createFile(strconv.Itoa(i))
		data := s.fill(patternBytes)
		s.Must(err, "create")
		if s.Must(h.Write(m.ctx, data, 0), "write"); i < nameCount-1 {
			s.did(h.Sync(m.ctx), "%s closes %d", m.name, i)
			all = append(all, outcome{path: fmt.Sprint(m.top, "/d/", i), judge: oneOf(data)})
		}
	}
	s.Count("fault: killed client", m.name)
	m.kill()
	for _, o := range all {
		s.Must(o.judge(s.readFile(o.path)), "wrong read of a dead holder's file")
	}
	s.CountSilently("check: closed file of a dead holder")
	return all
}

package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"sync/atomic"
	"time"

	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// sharedNames is a few directories whose entries mounts cache, while they and other clients change them.
type sharedNames struct {
	nameHistory
	dirs     [dirCount]namespace.Inode
	paths    [movingDir]string // of the directories that do not move
	mounts   []*peer
	timeouts atomic.Int32 // commands that were given a short timeout
}

// shareNames checks that a cache of names can't be noticed, except by a short delay when its mount is dead.
func shareNames(s *scene) []outcome {
	mounts := []*peer{s.newPeer("mount 0", 0), s.newPeer("mount 1", 0)}
	for round := range nameRounds {
		d := s.newSharedNames(s.path(round), mounts)
		d.contend(s, mounts[round%2], mounts[1-round%2])
		s.Must(d.check(), "share names")
		s.CountSilently("check: linearizable names")
	}
	s.did(mounts[1].Close(), "close a mount")
	return s.newSharedNames(s.path(nameRounds), nil).killHolder(s, mounts[0])
}

// newSharedNames makes the directories, with all their entries.
func (s *scene) newSharedNames(root string, mounts []*peer) *sharedNames {
	d := &sharedNames{mounts: mounts, paths: [...]string{root + "/top", root + "/top/child", root + "/outside"}}
	p := s.anyPeer()
	for dir, path := range append(d.paths[:], d.paths[innerDir]+"/child") {
		s.did(p.MkdirAll(s.ctx, path, 0o755), "make %s", path)
		d.dirs[dir] = s.stat(path).ID
		for name := range childDir {
			made, err := p.core.Change(s.ctx, d.creation(slot{dir, name}))
			s.Must(err, "create")
			d.initial[dir][name] = made[0].ID
		}
	}
	d.initial[topDir][childDir], d.initial[innerDir][childDir] = d.dirs[innerDir], d.dirs[movingDir]
	return d
}

// contend runs a holder of leases, which may be cut off for a while, beside another mount and a client that uses paths.
// Changes are rare, because a lease is not granted for a while after a recall.
func (d *sharedNames) contend(s *scene, holder, other *peer) {
	changers := []func(*scene){
		func(s *scene) { d.changeEntry(s, holder) },
		func(s *scene) { d.changeEntry(s, other) },
		func(s *scene) { d.changePath(s, bubble.Pick(s.Rand, []*peer{holder, s.anyPeer()})) },
	}
	var finished atomic.Bool
	repeat := func(s *scene, do func()) {
		for !finished.Load() {
			do()
			s.think()
		}
	}
	read := func(s *scene, m *peer) {
		subtree := bubble.Pick(s.Rand, [][]int{nil, {topDir}, {topDir}, {topDir, outsideDir}, {movingDir}})
		repeat(s, func() { d.walk(s, m, subtree) })
	}
	roles := []func(*scene){
		func(s *scene) { read(s, holder) },
		func(s *scene) { read(s, other) },
		func(s *scene) { repeat(s, func() { d.readCaches(s) }) }, // it goes on while the others wait for the servers
		func(s *scene) { s.freezeForAWhile(holder) },
		func(s *scene) {
			defer finished.Store(true)
			s.each(len(changers), func(s *scene, i int) {
				for range nameBursts {
					s.sleep(bubble.UpTo(s.Rand, maxBurstGap))
					for range 1 + s.Rand.IntN(maxBurst) {
						changers[i](s)
						d.readCaches(s)
					}
				}
			})
		},
	}
	s.each(len(roles), func(s *scene, i int) { roles[i](s) })
}

func (s *scene) freezeForAWhile(p *peer) {
	s.sleep(bubble.UpTo(s.Rand, maxPause))
	if s.OneIn(2) {
		return
	}
	s.Count("fault: frozen client", p.name)
	p.gate.freeze()
	s.sleep(bubble.UpTo(s.Rand, maxFreeze))
	p.gate.thaw()
}

// walk asks for leases on some subtrees, and looks up or lists all names from the top down.
func (d *sharedNames) walk(s *scene, m *peer, subtrees []int) {
	for _, dir := range subtrees {
		m.core.Names().Cover(d.dirs[dir])
	}
	for dir := range dirCount {
		if s.OneIn(3) {
			d.list(s, m, dir)
			continue
		}
		for name := range nameCount {
			d.lookup(s, m, slot{dir, name})
		}
	}
}

// readCaches records all that the mounts would answer without the servers.
func (d *sharedNames) readCaches(s *scene) {
	for _, m := range d.mounts {
		for dir := range dirCount {
			for name := range nameCount {
				d.cached(s, m, slot{dir, name})
			}
		}
	}
}

func (d *sharedNames) cached(s *scene, m *peer, at slot) bool {
	op := d.begin(m.name)
	e, ok := m.core.Names().Cached(d.dirs[at.dir], entryNames[at.name])
	if !ok {
		return false
	}
	d.end(op, fmt.Sprint(at, " is cached as ", e.ID), func(n *nameState) bool { return *n.at(at) == e.ID })
	switch {
	case !m.core.Names().Covers(d.dirs[at.dir]):
		s.CountSilently("client: name under a plain lease")
	case at.dir == innerDir: // no mount asks for its lease
		s.CountSilently("client: name under an ancestor's lease")
	}
	return true
}

func (d *sharedNames) lookup(s *scene, m *peer, at slot) {
	if d.cached(s, m, at) {
		return
	}
	op := d.begin(m.name)
	r, err := m.core.Names().Ask(m.ctx, &wire.Query{Inode: d.dirs[at.dir], Name: entryNames[at.name]})
	var id namespace.Inode
	if s.found(err, "look up") {
		id = r.Attr.ID
	}
	d.end(op, fmt.Sprint(at, " is ", id), func(n *nameState) bool { return *n.at(at) == id })
}

func (d *sharedNames) list(s *scene, m *peer, dir int) {
	op := d.begin(m.name)
	r, err := m.core.Names().Ask(m.ctx, &wire.Query{Inode: d.dirs[dir], List: true, Count: nameCount})
	s.Must(err, "list")
	var listed [nameCount]namespace.Inode
	for i, name := range r.Names {
		listed[slices.Index(entryNames[:], name)] = r.Attrs[i].ID
	}
	d.end(op, fmt.Sprint(dirNames[dir], " has ", listed), func(n *nameState) bool { return n[dir] == listed })
}

// found reports whether a call has succeeded. It may only fail for a missing name.
func (s *scene) found(err error, what string) bool {
	if !errors.Is(err, fs.ErrNotExist) {
		s.Must(err, what)
	}
	return err == nil
}

// killHolder kills a mount that has leases on two subtrees. What it has closed must be there.
func (d *sharedNames) killHolder(s *scene, m *peer) (all []outcome) {
	for _, name := range []string{"closed", "also closed", "open"} {
		h, err := m.createFile(d.dirs[topDir], name)
		s.Must(err, "create")
		data := s.fill(patternBytes)
		s.Must(h.Write(m.ctx, data, 0), "write")
		if name != "open" {
			s.did(h.Sync(m.ctx), "%s closes %s", m.name, name)
			all = append(all, outcome{path: d.paths[topDir] + "/" + name, judge: oneOf(data)})
		}
	}
	first, second := slot{innerDir, firstFile}, slot{outsideDir, firstFile}
	s.eventually("the holder has its leases", func() error {
		m.core.Names().Cover(d.dirs[topDir])
		m.core.Names().Cover(d.dirs[outsideDir])
		for _, at := range []slot{{topDir, childDir}, first, second} {
			d.lookup(s, m, at)
		}
		if !d.cached(s, m, first) || !d.cached(s, m, second) {
			return errors.New("a name is not cached")
		}
		return nil
	})
	s.Count("fault: killed client", m.name)
	m.kill()
	d.removeWithin(s, first, deadHolderDelay)
	d.removeWithin(s, second, wire.NameLease)
	for _, o := range all {
		s.Must(o.judge(s.readFile(o.path)), "wrong read of a dead holder's file")
	}
	s.CountSilently("check: closed file of a dead holder")
	return all
}

// removeWithin removes an entry. The limit applies only to a run without server faults.
func (d *sharedNames) removeWithin(s *scene, at slot, limit time.Duration) {
	began := time.Now()
	s.did(s.anyPeer().Remove(s.ctx, d.paths[at.dir]+"/"+entryNames[at.name]), "remove %v", at)
	if took := time.Since(began); s.op.noFaults && took > limit {
		s.Fatalf("a dead holder has delayed the removal of %v by %v, want at most %v", at, took, limit)
	}
}

// createFile creates and opens a file as a mount does.
func (p *peer) createFile(dir namespace.Inode, name string) (*filecache.Handle, error) {
	cmd := &wire.Command{
		Op: wire.OpCreateAt, Flags: wire.Opens, Dir: dir, Name: name, Node: &wire.Node{}, Set: &namespace.Update{},
	}
	h, _, err := p.cache.Create(p.ctx, cmd, filecache.Access{Writes: true})
	return h, err
}

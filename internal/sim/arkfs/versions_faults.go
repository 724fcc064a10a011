package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/sim/bubble"
)

// anyMoment returns a time after which a copy or a first write may still be in progress.
func (s *scene) anyMoment() time.Duration {
	return bubble.UpTo(s.Rand, copyRoundTrips*(2*s.Net.Latency()+s.diskLatency))
}

// interrupt kills servers or the client during a call. In the latter case it returns when the client's sessions are
// closed, and reports whether the outcome is unknown.
func (v *versioner) interrupt(what string, call func(*scene, *peer) error) (unknown bool) {
	if !v.op.noFaults && v.OneIn(2) {
		v.each(2, func(s *scene, i int) {
			if i == 0 {
				s.did(call(s, s.anyPeer()), "%s", what)
				return
			}
			s.sleep(s.anyMoment())
			s.Count("timing: servers end during " + what)
			concurrent.Notify(v.crashes)
		})
		return false
	}
	victim, sessions := v.newMarkedVictim()
	result := make(chan error, 1)
	forked := v.fork()
	v.Tasks.Go(func() { result <- call(forked, victim) })
	v.sleep(v.anyMoment())
	select {
	case err := <-result:
		v.did(err, "%s", what)
	default:
		v.Count("timing: client dies during " + what)
		unknown = true
	}
	v.Count("fault: killed client", victim.name)
	victim.kill()
	v.each(len(sessions), func(s *scene, i int) { // they would take a minute to expire
		s.found(s.anyPeer().Sessions().Evict(s.ctx, sessions[i]), "evict a client")
	})
	return unknown
}

// newMarkedVictim returns a client that is going to be killed, and its sessions. It finds those by a file that they
// have open.
func (v *versioner) newMarkedVictim() (victim *peer, sessions []uint64) {
	victim = v.newVictim()
	name := v.newName(sharedDir)
	_, err := victim.OpenFile(victim.ctx, name, os.O_WRONLY|os.O_CREATE, 0o644)
	v.Must(err, "create "+name)
	_, err = victim.openCached(name, os.O_WRONLY)
	v.Must(err, "open "+name)
	all, err := victim.Sessions().All(v.ctx)
	v.Must(err, "list the sessions")
	for _, one := range all {
		if one.Writing == 0 {
			continue
		}
		s, err := victim.Sessions().Get(v.ctx, one.ID)
		v.found(err, "describe a session")
		if slices.ContainsFunc(s.Files, func(f ark.OpenFile) bool { return f.Path == name }) {
			sessions = append(sessions, one.ID)
		}
	}
	v.Must(victim.Remove(v.ctx, name), "remove "+name)
	return victim, sessions
}

// killDuringCopy expects a snapshot or a clone to appear atomically.
func (v *versioner) killDuringCopy() {
	from, name, snapshot := topOf(v.anyDir()), v.newName(sharedDir), v.OneIn(2)
	if !snapshot {
		from = v.anySnapshot()
	}
	unknown := v.interrupt("a copy", func(s *scene, p *peer) error {
		if !snapshot {
			return p.Snapshots().Clone(p.ctx, from, name)
		}
		if slices.Contains(s.peers, p) {
			v.createSnapshot(s, p, from, name)
			return nil
		}
		_, err := p.Snapshots().Create(p.ctx, from, name)
		return err
	})
	if _, err := v.anyPeer().Stat(v.ctx, name); unknown && errors.Is(err, fs.ErrNotExist) {
		return
	}
	v.noteCopy(v.tree.copied(from, name), name, snapshot)
	v.verify(name)
}

// killDuringFirstWrite interrupts the change of a file that shares its data. If the client dies, each byte must be the
// old one or the new one.
func (v *versioner) killDuringFirstWrite() {
	name, e := v.anyFile(), v.anyEdit()
	v.snapshotOf(topOf(name))
	v.Trace.Logf(v.name, "edit %s: %v", name, e)
	unknown := v.interrupt("a first write", func(_ *scene, p *peer) error {
		f, err := e.open(p, name)
		if err != nil {
			return err
		}
		return e.finish(f)
	})
	n := v.tree[name]
	old := n.data
	n.data = e.applied(old)
	if unknown {
		v.eventually("the file is settled", func() error {
			if a := v.stat(name); a.InFlux() || a.Unsettled() || a.Excess || a.Writers() > 0 {
				return fmt.Errorf("%+v", a)
			}
			return nil
		})
		got := v.readFile(name)
		v.Must(isBetween(got, old, n.data), "wrong version of "+name)
		n.data = got
	}
	v.verifyFile(name)
}

// isBetween accepts the contents that an incomplete change can leave.
func isBetween(got, before, after []byte) error {
	if len(got) < min(len(before), len(after)) || len(got) > max(len(before), len(after)) {
		return fmt.Errorf("length %d, want from %d to %d", len(got), len(before), len(after))
	}
	before, after = resized(before, len(got)), resized(after, len(got))
	for i, b := range got {
		if b != before[i] && b != after[i] {
			return fmt.Errorf("%x at offset %d, want %x or %x", b, i, before[i], after[i])
		}
	}
	return nil
}

// restoreBackup takes steps between a backup and its restore. Each file must then have the bytes of the backup, or be
// unreadable and named by Check. Snapshots that were never deleted must be intact.
func (v *versioner) restoreBackup() {
	op := v.op
	resume := op.calm()
	v.verifyAll()
	v.unmount() // the backup then has no sessions whose expiry would have to be waited for
	restore, saved := prepareRestore(op), v.tree.copied(sharedDir, sharedDir)
	v.peers = op.beginSharing(versionMounts, 0)
	resume()
	v.drive(func() { v.takeSteps(stepsAroundRestore) })
	resume = op.calm()
	v.verifyAll()
	v.unmount()
	restore()
	op.recover()
	v.peers = op.beginSharing(versionMounts, 0)
	kept := v.tree.snapshots()
	v.tree = saved
	var named []string
	for _, f := range v.check(ark.CheckOptions{}).Files {
		named = append(named, f.Path)
	}
	v.verifyRestored(named, kept)
	v.removeDamaged(named)
	v.verifyAll()
	op.orphans = nil
	v.check(ark.CheckOptions{DeleteOrphans: true})
	resume()
}

func (v *versioner) verifyRestored(named, kept []string) {
	files := v.tree.paths(func(n *versionNode) bool { return n.kind == 0 })
	v.each(len(files), func(s *scene, i int) {
		name := files[i]
		got, err := v.read(s.anyPeer(), name, s.OneIn(2))
		explained := errors.Is(err, ark.ErrOverwritten) || errors.Is(err, ark.ErrMissing)
		switch isNamed := slices.Contains(named, name); {
		case isNamed && slices.Contains(kept, topOf(name)):
			s.Fatalf("Check names %s, whose snapshot was never deleted; a read returns %v", name, err)
		case err == nil:
			s.Must(sameBytes(got, v.tree[name].data), "wrong version after a restore of "+name)
			s.CountSilently("check: restored version")
		case !isNamed || !explained:
			s.Fatalf("Check does not explain why a read of %s returns %v", name, err)
		default:
			s.CountSilently("check: lost version")
		}
	})
}

// removeDamaged removes the files that Check has named, and the snapshots that have one.
func (v *versioner) removeDamaged(named []string) {
	for _, name := range named {
		switch n := v.tree[name]; {
		case n == nil:
		case n.readOnly:
			v.did(v.anyPeer().Snapshots().Delete(v.ctx, topOf(name)), "delete the snapshot of %s", name)
			v.tree.cut(topOf(name))
		default:
			v.did(v.anyPeer().Remove(v.ctx, name), "remove %s", name)
			v.tree.cut(name)
		}
	}
	v.op.emptyTrash()
}

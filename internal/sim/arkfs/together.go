package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/sim/bubble"
)

// togetherAction is the name of combineFeatures.
const togetherAction = "together"

// combineFeatures runs jobs under a quota, whose removals are undone, while a disk fills up and the trash has to give
// way, and perhaps a lost server is healed. Then it restores metadata whose trash has files that are in use again.
func combineFeatures(op *operator) {
	op.setTrash(time.Hour)
	jobs := func() {
		_, tight := op.anyDisk()
		op.shareFiles([]workload{
			{"job", replaceAndUndo}, {"other job", replaceAndUndo},
			{"pressure", func(s *scene) []outcome { return s.fillUp(tight) }},
		})
	}
	if op.factor() == replicas && op.OneIn(2) {
		op.Count("timing: trash while healing")
		op.provideSpare()
		op.settle()
		op.configure(func(c *ark.Change) { c.HealAfter, c.MoveRate = op.shortGrace(), op.slowRate() })
		lost, resume := op.victim(), op.calm()
		op.takeAway(lost)
		resume()
		op.Wait(bubble.UpTo(op.Rand, op.policy.HealAfter+reportWithin))
		before := op.noFaults
		op.noFaults = true // a further failure could cost the quorum
		jobs()
		op.noFaults = before
		op.bringBack(lost)
		op.settle()
	} else {
		jobs()
	}
	op.emptyTrash()
	restoreBesideTrash(op)
	op.setTrash(max(0, op.trash))
	op.emptyTrash()
}

func storedOn(s *server.Server, d *disk) int64 {
	for _, one := range s.Storage().Stats().Disks {
		if one.Dir == d.dir {
			return one.Stored.Bytes
		}
	}
	return 0
}

// fillUp makes a disk short of a few bytes once the trash has files that it may drop, and writes until it has been full
// for a while.
func (s *scene) fillUp(d *disk) []outcome {
	p := s.anyPeer()
	var files []handle
	for i := range pressureWriters {
		s.newFile(s.path(i), nil)
		files = append(files, s.open(p, s.path(i), os.O_WRONLY))
	}
	s.sleep(bubble.UpTo(s.Rand, busyTime))
	s.Count("fault: nearly full disk", d.dir)
	d.room.Store(max(1, s.storedOn(d)-int64(s.offset(s.chunkBytes))))
	s.sleep(reportWithin)
	s.each(len(files), func(s *scene, i int) {
		_, err := files[i].WriteAt(s.fill(maxChunks*s.chunkBytes), 0)
		if err = errors.Join(err, files[i].Close()); errors.Is(err, ark.ErrNoSpace) {
			s.CountSilently("client: no space")
		} else {
			s.did(err, "write beside a full disk")
		}
	})
	s.sleep(bubble.UpTo(s.Rand, maxPause))
	d.room.Store(0)
	s.sleep(reportWithin) // the checks move small files to their chains, as an older client does
	return nil
}

// storedOn asks the leader, as the disk's server may be down.
func (s *scene) storedOn(d *disk) int64 {
	status, err := s.anyPeer().Status(s.ctx)
	s.Must(err, "get the status")
	for _, one := range status.Servers {
		if one.ID == d.slot.Server() {
			return one.Disks[d.slot.Disk()].StoredBytes
		}
	}
	return 0
}

// job is a mount, and its own record of what the servers have acknowledged.
type job struct {
	*peer
	top, dir string
	id       namespace.Inode   // of dir
	files    map[string][]byte // of the current version, by name; nil contents: the write has failed
}

// replaceAndUndo writes and removes several versions of a dataset in one process, and then undoes the last removal.
// Each of its files must be back or be named, and none of another version.
func replaceAndUndo(s *scene) (all []outcome) {
	j := &job{peer: s.newPeer(s.name+" mount", client.Forever), top: s.path(0), dir: s.path(0) + "/set"}
	s.did(j.Mkdir(s.ctx, j.top, 0o755), "make %s", j.top)
	limit := int64(s.chunkBytes * (2 + s.Rand.IntN(2*jobFiles)))
	if s.OneIn(2) {
		limit = 1 << 40 // only the full disk stops the job
	}
	_, err := j.Quotas().Set(s.ctx, j.top, ark.Limits{Bytes: &limit})
	s.did(err, "limit %s", j.top)
	for version := range 2 {
		s.each(2, func(s *scene, i int) {
			if i == 0 {
				j.write(s, version)
				j.remove(s)
			} else {
				j.intrude(s)
			}
		})
	}
	s.sleep(bubble.UpTo(s.Rand, busyTime))
	all = j.undo(s)
	s.recount(j.top)
	s.did(j.Close(), "close the mount")
	return all
}

// intrude lists the directory from another host, perhaps while the job's is cut off.
func (j *job) intrude(s *scene) {
	s.sleep(bubble.UpTo(s.Rand, 2*maxThinkTime))
	if s.OneIn(2) {
		s.Count("fault: frozen client", j.name)
		j.gate.freeze()
		defer j.gate.thaw()
		defer s.sleep(bubble.UpTo(s.Rand, maxFreeze))
	}
	_, err := fs.ReadDir(s.anyPeer().FS(j.dir), ".")
	s.found(err, "list "+j.dir)
}

// allows ends the run unless an error is one that a job has to expect.
func (j *job) allows(s *scene, err error, what string) {
	s.Trace.Logf(s.name, "%s: %v", what, err)
	for _, expected := range []error{ark.ErrQuota, ark.ErrNoSpace} {
		if errors.Is(err, expected) {
			return
		}
	}
	s.Must(err, what)
}

func (j *job) write(s *scene, version int) {
	s.did(j.Mkdir(s.ctx, j.dir, 0o750), "make %s", j.dir)
	j.id = s.stat(j.dir).ID
	written := make(map[string][]byte)
	for i := range jobFiles {
		name, data := fmt.Sprintf("%d-of-%d", i, version*s.Rand.IntN(2)), s.fill(1+s.offset(2*s.chunkBytes))
		cmd := &wire.Command{
			Op: wire.OpCreateAt, Flags: wire.Opens, Dir: j.id, Name: name, Node: &wire.Node{}, Set: &namespace.Update{},
		}
		h, _, err := j.cache.Create(s.ctx, cmd, filecache.Access{Writes: true})
		if err == nil {
			err = errors.Join(h.Write(s.ctx, data, 0), h.Sync(s.ctx))
			h.Close()
		}
		if j.allows(s, err, "write "+name); err == nil {
			written[name] = data
		}
	}
	j.files = make(map[string][]byte)
	for _, name := range j.list(s) {
		j.files[name] = written[name]
		delete(written, name)
	}
	if len(written) > 0 {
		s.Fatalf("%s lacks the closed files %v", j.dir, slices.Collect(maps.Keys(written)))
	}
}

func (j *job) list(s *scene) []string {
	r, err := j.core.Ask(s.ctx, &wire.Query{Inode: j.id, List: true, Count: 2 * jobFiles})
	s.Must(err, "list "+j.dir)
	return r.Names
}

// remove is rm -r.
func (j *job) remove(s *scene) {
	for _, name := range j.list(s) {
		_, err := j.core.Change(s.ctx, &wire.Command{Op: wire.OpUnlinkAt, Dir: j.id, Name: name})
		s.did(err, "remove %s", name)
	}
	_, err := j.core.Change(s.ctx,
		&wire.Command{Op: wire.OpUnlinkAt, Flags: wire.IsDir, Dir: s.stat(j.top).ID, Name: path.Base(j.dir)})
	s.did(err, "remove %s", j.dir)
}

func (j *job) undo(s *scene) (all []outcome) {
	report, err := s.anyPeer().Trash().Restore(s.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: j.dir}})
	s.did(err, "restore %s: %+v", j.dir, report)
	j.id = s.stat(j.dir).ID
	rest := maps.Clone(j.files)
	for _, c := range report.Conflicts {
		if _, ok := rest[path.Base(c.Path)]; !ok {
			s.Fatalf("the restore names %+v, which is not in %v", c, slices.Collect(maps.Keys(rest)))
		}
		s.CountSilently("check: restore names a file: " + c.Reason)
		delete(rest, path.Base(c.Path))
	}
	if got, want := j.list(s), slices.Sorted(maps.Keys(rest)); !slices.Equal(got, want) {
		s.Fatalf("the restore has brought back %v, want %v", got, want)
	}
	for name, data := range rest {
		if data != nil {
			all = append(all, outcome{path: j.dir + "/" + name, judge: oneOf(data)})
		}
	}
	s.CountSilently("check: one version restored")
	return all
}

// restoreBesideTrash backs up while a tree is in the trash, puts it back, and restores that backup. The tree must
// outlast the period of the trash.
func restoreBesideTrash(op *operator) {
	const top = sharedDir + "/quarantined"
	defer op.pauseClients()()
	resume := op.calm()
	p := op.beginSharing(1, 0)[0]
	s := &scene{world: op.world, op: op, name: "quarantine", Rand: op.NewRand(), peers: []*peer{p}}
	undo := func() {
		report, err := p.Trash().Restore(op.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: top}})
		if s.did(err, "restore %s", top); len(report.Conflicts) > 0 {
			op.Fatalf("%s is not restored whole: %+v", top, report)
		}
	}
	want := s.plantTree(top)
	s.did(p.RemoveAll(op.ctx, top), "remove %s", top)
	restore := prepareRestore(op)
	undo()
	resume()
	restore()
	defer op.calm()()
	op.setTrash(shortTrash)
	op.Wait(op.keepRemoved + 2*reportWithin)
	undo()
	for name, data := range want {
		s.Must(sameBytes(s.readFile(name), data), "wrong contents of "+name)
	}
	op.CountSilently("check: trash in quarantine")
	s.did(p.RemoveAll(op.ctx, sharedDir), "remove the shared files")
	s.did(p.Close(), "close a client")
}

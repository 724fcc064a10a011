package arkfs

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path"
	"slices"
	"syscall"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/sim/bubble"
)

// teamAction is the name of shareWithTeam.
const teamAction = "team"

// shareWithTeam runs the workloads of the trash, quotas and eviction, with a trash that keeps everything.
func shareWithTeam(op *operator) {
	op.setTrash(time.Hour)
	op.shareFiles([]workload{{"quotas", useQuotas}, {"trash", restoreTree}, {"evict", evictLockHolder}})
	op.setTrash(max(0, op.trash))
	op.emptyTrash()
}

func (op *operator) setTrash(d time.Duration) {
	op.until("the trash is set", func() error {
		_, err := op.own.client.Admin().Configure(op.ctx, ark.Change{Trash: &d})
		return err
	})
}

func (op *operator) emptyTrash() {
	op.until("the trash is emptied", func() error {
		_, _, err := op.own.client.Trash().Empty(op.ctx, ark.TrashFilter{})
		return err
	})
}

// useQuotas changes a tree with nested quotas from all clients at once, and compares its usage with a recount.
func useQuotas(s *scene) []outcome {
	top := s.path(0)
	dirs := []string{top + "/a", top + "/a/inner", top + "/late", top + "/free"}
	for _, dir := range dirs {
		s.did(s.anyPeer().MkdirAll(s.ctx, dir, 0o755), "make %s", dir)
	}
	limit := func(dir string, bytes, files int64) {
		_, err := s.anyPeer().Quotas().Set(s.ctx, dir, ark.Limits{Bytes: &bytes, Files: &files})
		s.did(err, "limit %s to %d bytes and %d files", dir, bytes, files)
	}
	limit(dirs[0], int64(4*s.chunkBytes), quotaFiles)
	limit(dirs[1], int64(s.chunkBytes), 0)
	for round := range quotaRounds {
		s.each(len(s.peers)+1, func(s *scene, i int) {
			switch {
			case i < len(s.peers):
				for range quotaSteps {
					s.changeUnderQuota(s.peers[i], dirs)
				}
			case round == 0:
				s.think()
				limit(dirs[2], int64(3*s.chunkBytes), 0)
			default:
				limit(top, 1<<40, 0)
				s.churn(dirs[3])
			}
		})
		s.recount(top)
	}
	return nil
}

// changeUnderQuota makes one random change. Its names may be missing, taken, or of the wrong kind.
func (s *scene) changeUnderQuota(p *peer, dirs []string) {
	name := func() string {
		return bubble.Pick(s.Rand, dirs) + bubble.Pick(s.Rand, []string{"/f", "/f", "/g", "/d", "/d/f"})
	}
	from, to, data := name(), name(), s.fill(1+s.offset(s.chunkBytes))
	var err error
	kind := s.Rand.IntN(9)
	switch kind {
	case 0, 1:
		err = p.WriteFile(s.ctx, from, data)
	case 2:
		err = s.resize(p, from, data)
	case 3:
		err = p.Link(s.ctx, from, to)
	case 4:
		err = p.Rename(s.ctx, from, to)
	case 5:
		err = p.MkdirAll(s.ctx, bubble.Pick(s.Rand, dirs)+"/d", 0o755)
	case 6:
		err = p.RemoveAll(s.ctx, from)
	case 7:
		_, err = p.Trash().Restore(s.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: from}, All: true})
	default: // two names, and then a write through one
		if err = errors.Join(p.WriteFile(s.ctx, from, data[:1]), p.Link(s.ctx, from, to)); err == nil {
			err = s.resize(p, from, data)
		}
	}
	s.Trace.Logf(s.name, "change %d of %s and %s: %v", kind, from, to, err)
	if errors.Is(err, ark.ErrQuota) {
		s.CountSilently("client: over quota")
	}
	expected := []error{nil, ark.ErrQuota, fs.ErrNotExist, fs.ErrExist, syscall.ENOTDIR, syscall.EISDIR, namespace.Invalid, namespace.NotRegular}
	if !slices.ContainsFunc(expected, func(e error) bool { return errors.Is(err, e) }) {
		s.Must(err, "change files under a quota")
	}
}

// resize appends to a file, or truncates it.
func (s *scene) resize(p *peer, name string, data []byte) error {
	var f handle
	var err error
	if s.OneIn(2) {
		f, err = p.openCached(name, os.O_WRONLY)
	} else {
		var direct *ark.File
		direct, err = p.OpenFile(s.ctx, name, os.O_WRONLY, 0)
		f = directFile{direct}
	}
	if err != nil {
		return err
	}
	if s.OneIn(3) {
		err = f.Truncate(int64(len(data)))
	} else {
		_, err = f.WriteAt(data, int64(f.length()))
	}
	s.did(f.Close(), "close %s", name) // no quota refuses what a write has accepted
	return err
}

// churn creates and removes files as a busy mount does.
func (s *scene) churn(dir string) {
	p, id := s.newPeer("busy mount", 0), s.stat(dir).ID
	for i := range quotaSteps {
		h, err := p.createFile(id, fmt.Sprint(i))
		s.did(err, "create %d in %s", i, dir)
		s.did(h.Write(s.ctx, s.fill(patternBytes), 0), "write it")
		h.Close()
		_, err = p.core.Change(s.ctx, &wire.Command{Op: wire.OpUnlinkAt, Dir: id, Name: fmt.Sprint(i - 2)})
		s.found(err, "remove an earlier file")
	}
	s.did(p.Close(), "close the busy mount")
}

// recount compares the quotas below a directory with what they contain. Nothing may be changing it.
func (s *scene) recount(top string) {
	p := s.anyPeer()
	all, err := p.Quotas().All(s.ctx)
	s.did(err, "list the quotas")
	for _, q := range all {
		if q.Counting || !namespace.IsWithin(q.Path, top) {
			continue
		}
		files, bytes := int64(-1), int64(0)
		s.Must(fs.WalkDir(p.FS(q.Path), ".", func(_ string, e fs.DirEntry, err error) error {
			if files++; err != nil || e.IsDir() {
				return err
			}
			info, err := e.Info()
			if err == nil {
				bytes += info.Size()
			}
			return err
		}), "walk "+q.Path)
		if files != q.Files || bytes != q.Bytes || q.MaxFiles > 0 && files > q.MaxFiles {
			s.Fatalf("the usage differs from a recount of %d files and %d bytes, or has too many files: %+v", files, bytes, q)
		}
		s.CountSilently("check: recounted usage")
	}
}

// restoreTree removes a tree, or a part of it, and restores that while another client makes some of its files again.
func restoreTree(s *scene) (all []outcome) {
	top, remover, job := s.path(0), s.peers[0], s.peers[1]
	want := s.plantTree(top)
	removed := s.removeTree(remover, top, slices.Sorted(maps.Keys(want)))
	if s.OneIn(4) {
		s.sleep(sharedKeepRemoved + reportWithin)
	}
	var report *ark.RestoreReport
	var taken []string
	s.each(2, func(s *scene, i int) {
		if s.think(); i == 0 {
			var err error
			report, err = s.anyPeer().Trash().Restore(s.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: top}})
			s.did(err, "restore %s: %+v", top, report)
			return
		}
		for _, name := range shuffled(s.Rand, removed)[:min(2, len(removed))] {
			s.did(job.MkdirAll(s.ctx, path.Dir(name), 0o755), "make the directory of %s", name)
			if f, err := job.OpenFile(s.ctx, name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644); !errors.Is(err, fs.ErrExist) {
				s.did(err, "make %s again", name)
				s.did(f.Close(), "close it")
				taken = append(taken, name)
			}
		}
	})
	var conflicts []string
	for _, c := range report.Conflicts {
		if c.Reason != "attributes" {
			conflicts = append(conflicts, c.Path)
		}
	}
	if slices.Sort(taken); !slices.Equal(conflicts, taken) {
		s.Fatalf("the restore names the conflicts %v, and the job has made %v", conflicts, taken)
	}
	if len(taken) > 0 {
		_, err := job.Trash().Restore(s.ctx, ark.RestoreOptions{TrashFilter: ark.TrashFilter{Path: top, Removal: report.Removal}, Into: top + ".old"})
		s.did(err, "restore the conflicts elsewhere")
		s.CountSilently("check: conflict of a restore")
	}
	for _, name := range slices.Sorted(maps.Keys(want)) {
		at := name
		if slices.Contains(taken, name) {
			at, all = top+".old"+name[len(top):], append(all, outcome{path: name, judge: oneOf(nil)})
		}
		all = append(all, outcome{path: at, judge: oneOf(want[name])})
	}
	return all
}

// plantTree makes files in nested directories, two of which are links, and returns their contents.
func (s *scene) plantTree(top string) map[string][]byte {
	want := make(map[string][]byte)
	s.did(s.anyPeer().MkdirAll(s.ctx, top+"/x/y", 0o755), "make %s", top)
	for _, name := range []string{top + "/1", top + "/x/2", top + "/x/y/3"} {
		want[name] = s.fill(1 + s.offset(2*s.chunkBytes))
		s.newFile(name, want[name])
	}
	s.did(s.anyPeer().Link(s.ctx, top+"/1", top+"/x/y/4"), "link")
	want[top+"/x/y/4"] = want[top+"/1"]
	return want
}

// removeTree removes all at once, or name by name, and may stop early. It returns the files that it has removed.
func (s *scene) removeTree(p *peer, top string, files []string) []string {
	if s.OneIn(3) {
		s.did(p.RemoveAll(s.ctx, top), "remove %s", top)
		return files
	}
	names := append(shuffled(s.Rand, files), top+"/x/y", top+"/x", top)
	names = names[:bubble.Pick(s.Rand, []int{len(names), 1 + s.Rand.IntN(len(names))})]
	for _, name := range names {
		s.did(p.Remove(s.ctx, name), "remove %s", name)
	}
	return names[:min(len(names), len(files))]
}

// evictLockHolder takes a lock over from a client without waiting for its session to expire.
func evictLockHolder(s *scene) []outcome {
	return []outcome{{path: s.path(0), judge: oneOf(s.succeedHolder(s.path(0), eviction))}}
}

// evictHolderOf finds the client that has locked a file, as an operator would, and evicts it.
func (s *scene) evictHolderOf(name string) {
	sessions := s.anyPeer().Sessions()
	all, err := sessions.All(s.ctx)
	s.did(err, "list the clients")
	for _, one := range all {
		if one.Locks == 0 {
			continue
		}
		if one, err = sessions.Get(s.ctx, one.ID); err == nil && one.Files[0].Path == name {
			err = sessions.Evict(s.ctx, one.ID)
			s.did(err, "evict %d", one.ID)
			s.CountSilently("check: evicted client")
			return
		}
	}
	s.Fatalf("no client is listed with the lock on %s: %+v, %v", name, all, err)
}

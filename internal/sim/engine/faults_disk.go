package engine

import (
	"strings"

	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs"
)

func (s *Simulation) faultStallDisk(v *Server) bool {
	if v.Process == nil {
		return false
	}
	v.Process.stalled = s.Now + s.faults.Between(10, 1<<s.faults.IntN(13))*millisecond
	s.Log(v.ID, "has a disk that hangs for %d ms", uint64((v.Process.stalled-s.Now)/millisecond), 0, 0)
	return true
}

// syncDelay is how long a sync takes.
func (v *Server) syncDelay() int64 {
	d := v.diskRand.About(v.sim.Params.SyncUs)
	if !v.sim.Calm && v.diskRand.Chance(v.sim.Params.Stall) {
		d += v.diskRand.Between(10, 500) * millisecond
	}
	return d + v.syncExtraUs()
}

// faultFullDisk leaves a few kilobytes of space, or nothing, for a while.
func (s *Simulation) faultFullDisk(v *Server) bool {
	if v.disk.full {
		return false
	}
	d := v.disk
	d.fill(s.faults.Between(0, 1<<s.faults.IntN(18)))
	ms := s.faults.Between(50, 1<<s.faults.IntN(13))
	s.Log(v.ID, "has a full disk for %d ms", uint64(ms), 0, 0)
	s.After(ms*millisecond, func() { s.makeSpace(v, d) })
	return true
}

func (s *Simulation) makeSpace(v *Server, d *disk) {
	if d.full {
		d.makeSpace()
		s.Log(v.ID, "has space on its disk again", 0, 0, 0)
	}
}

// faultReadErrors makes half of the reads fail for a while, of a running process or of one that begins. It may have to give up; the bytes are there.
func (s *Simulation) faultReadErrors(v *Server) bool {
	if s.faults.Chance(0.5) {
		v.end(false)
		v.RestartIn(s.faults.About(50 * millisecond))
	}
	ms := s.faults.Between(10, 1<<s.faults.IntN(11))
	v.disk.readErrorsUntil = s.Now + ms*millisecond
	s.Log(v.ID, "has a disk that cannot read for %d ms", uint64(ms), 0, 0)
	return true
}

// faultSyncError makes the next sync of the log, or durable write to it, fail. What was to become durable is not, although it can still be read.
func (s *Simulation) faultSyncError(v *Server) bool {
	if v.Process == nil || v.Process.log == nil || v.disk.syncError {
		return false
	}
	v.disk.syncError = true
	s.Log(v.ID, "has a disk whose next sync fails", 0, 0, 0)
	return true
}

// faultWipe takes a disk away, if the ensemble can bear it.
func (s *Simulation) faultWipe(v *Server) bool {
	if !s.canLose(v) {
		return false
	}
	s.Log(v.ID, "loses its disk", 0, 0, 0)
	v.wipe()
	v.RestartIn(v.downtime())
	return true
}

// faultDisaster takes the disks of most servers away at the same moment.
func (s *Simulation) faultDisaster(*Server) bool {
	any := false
	for _, v := range s.Servers {
		if s.faults.Chance(0.7) {
			any = s.faultWipe(v) || any
		}
	}
	return any
}

// canLose says whether the ensemble can do without a server's disk. At most a minority of the voters may be without theirs, and a
// voter counts until a new incarnation of its server has taken its place, to the knowledge of every disk that is left: a
// member acts on the configuration that it has applied, and after a restart it has applied what its disk says is committed.
func (s *Simulation) canLose(v *Server) bool {
	if len(s.ghost.configs) == 0 || v.Incarnations >= maxIncarnations {
		return false
	}
	if s.script.mode == Beyond {
		return true
	}
	now := s.ghost.configs[len(s.ghost.configs)-1]
	if len(now.conf.GetVotersOutgoing()) > 0 {
		return false
	}
	lost, votes := 0, false
	for _, voter := range now.conf.GetVoters() {
		w, id := s.of(voter), member.ID(voter)
		votes = votes || w == v
		switch {
		case w == v && w.raftID != id:
			return true // its voter's disk is gone already
		case w == v || w.raftID != id || w.Rotten || w.db.swapped:
			lost++
		}
	}
	for _, w := range s.Servers {
		if w != v && max(w.mirror.durable.commit, w.mirror.durable.base) < now.index {
			return false
		}
	}
	return !votes || lost <= (len(now.conf.GetVoters())-1)/2
}

// faultRot damages a few bytes on the disk of a server that is down. If the log notices when it is opened, the disk is as good as lost.
// It must notice if it had to: see mirror.recovered. The last write before a crash is open to doubt until the watermark has caught
// up with it (errDoubt); after an orderly stop there is no doubt.
func (s *Simulation) faultRot(v *Server) bool {
	if v.Process == nil || v.Process.Paused || v.Process.writing || v.disk.armed || v.disk.full || v.disk.failing() || !s.canLose(v) {
		return false
	}
	if p := v.Process; s.faults.Chance(0.5) {
		p.stop()
	} else {
		v.Kill()
	}
	s.damage(v)
	v.RestartIn(v.downtime())
	return true
}

// faultRotLive damages the disk under a process that runs. What it has in memory is right, and what it has to read again is not.
func (s *Simulation) faultRotLive(v *Server) bool {
	if v.Process == nil || v.Process.log == nil || v.disk.armed || !s.canLose(v) {
		return false
	}
	s.damage(v)
	return true
}

// damage changes some bytes of one of the server's files.
func (s *Simulation) damage(v *Server) {
	v.Rotten = true
	v.harms++
	names, err := v.disk.List(dataDir)
	if err != nil || len(names) == 0 {
		s.Fail("server %d: list the disk: %d files, %v", v.ID, len(names), err)
	}
	name := dataDir + "/" + names[s.faults.IntN(len(names))]
	size, err := v.disk.Stat(name)
	if err != nil {
		s.Fail("server %d: size of %s: %v", v.ID, name, err)
	}
	if size == 0 {
		return
	}
	s.Stats.Rots++
	off := s.faults.Int64N(size)
	if s.faults.Chance(0.8) { // where something is: batches begin at blocks, and the rest of a log file is mostly zero
		off = min(off, s.faults.Int64N(64<<10)) / vfs.BlockSize * vfs.BlockSize
		off += s.faults.Int64N(min(256, size-off))
	}
	switch s.faults.IntN(3) {
	case 0:
		err = v.disk.mem.FlipBit(name, off, uint(s.faults.IntN(8)))
	case 1:
		err = v.disk.mem.Zero(name, off, int(min(512, size-off)))
	case 2:
		err = v.disk.mem.Scribble(name, off, []byte{byte(s.faults.IntN(256))})
	}
	if err != nil {
		s.Fail("server %d: damage %s: %v", v.ID, name, err)
	}
	s.trace.add(traceLine{at: s.Now, server: v.ID, format: "has a damaged disk: offset %d of %s", a: uint64(off), note: name})
}

// faultLostWrite lets the disk say that it has written the next batch of the log, and not write it.
func (s *Simulation) faultLostWrite(v *Server) bool { return s.lie(v, writeLost) }

// faultMisdirected lets the disk write the next batch of the log to another place, over what is there.
func (s *Simulation) faultMisdirected(v *Server) bool { return s.lie(v, writeMisdirected) }

func (s *Simulation) lie(v *Server, how diskLie) bool {
	if v.Process == nil || v.Process.log == nil || v.disk.armed || v.disk.lie != writeTrue || !s.canLose(v) {
		return false
	}
	v.Rotten = true
	v.disk.lie = how
	s.Log(v.ID, "has a disk that will lie about a write", 0, 0, 0)
	return true
}

// isLog says whether a file is a segment of the log in use.
func isLog(name string) bool { return strings.HasSuffix(name, ".log") }

package sim

import (
	"log/slog"
	"strings"
	"syscall"
	"time"

	"gopherwood/internal/coord/history/journal"
	"gopherwood/internal/platform/vfs/vfstest"
	"gopherwood/internal/sim/engine"
)

// historyParams are what a seed draws for the history.
type historyParams struct {
	journal journal.Options
	bounded bool    // retention deletes within a run
	step    float64 // chance that the journal's writer runs at a tick
	trouble float64 // chance of a fault of the journal's own at a tick
	revives bool    // undos are part of the workload
}

func drawHistory(r engine.Random, o *engine.Options) historyParams {
	p := historyParams{bounded: r.Chance(0.15), step: r.Float64() * 0.3, revives: r.Chance(0.25) && o.Story == nil}
	j := &p.journal
	j.BlockBytes = 512 << r.IntN(8)
	j.SegmentBytes, j.PageBytes, j.ScanBytes = j.BlockBytes*4<<r.IntN(3), 512<<r.IntN(6), 4096<<r.IntN(6)
	j.MinFree = 16 << 10
	if p.bounded {
		j.MaxBytes, j.QueueBytes, j.MaxAge = int64(4*j.SegmentBytes), 4*j.BlockBytes, time.Duration(r.Between(1, 8))*time.Second
	}
	if r.Chance(0.3) && o.Faults() != engine.Calm {
		p.trouble = r.Float64() * 0.005
	}
	return p
}

// historyVolume holds a server's journal. It fills up, loses power and is lost together with the server's disk, but is a
// filesystem of its own with its own source of chance, so that the journal's writes do not change what a seed does to
// the log.
type historyVolume struct {
	sim  *world
	srv  *engine.Server
	full bool // as the server's disk is
	rand engine.Random
	mem  *vfstest.Mem
	fs   *vfstest.Errors // around mem

	journal   *journal.Journal // of the running process, or of the last one
	snapshots map[int64]bool   // the zxids of those that the server has written itself
	complete  int64            // the journal may have a gap only up to this zxid
	failing   bool             // it has met errors and has not been synced since
	errsUntil int64            // when fs works again
	damaged   bool             // the next Open may lose what was written until then
}

const historyDir = "history"

func newHistoryVolume(s *world, v *engine.Server) *historyVolume {
	r := s.NewRandom(engine.StreamVolume, uint64(v.ID)<<32|v.Incarnations)
	h := &historyVolume{sim: s, srv: v, rand: r, snapshots: map[int64]bool{}}
	h.mount(vfstest.NewMem(h.rand.Uint64()))
	h.mem.SetCapacity(engine.DiskBytes)
	return h
}

func (h *historyVolume) mount(mem *vfstest.Mem) { h.mem, h.fs = mem, vfstest.WithErrors(mem) }

// open opens the journal for a new process.
func (h *historyVolume) open() *journal.Journal {
	v := h.srv
	if h.damaged || v.Rotten { // a log that has lost its end makes the server rewind the journal
		h.excuse()
	}
	h.damaged = h.damaged && h.failing
	o := h.sim.sp.history.journal
	o.FS, o.Dir, o.Manual, o.Log = h.fs, historyDir, true, slog.New(slog.DiscardHandler)
	o.Now = func() time.Time { return time.UnixMilli(v.ClockMs()) }
	o.Uptime = func() time.Duration { return time.Duration(h.sim.Now) * time.Microsecond }
	var err error
	if h.journal, err = journal.Open(o); err != nil {
		h.sim.Fail("server %d cannot open its journal: %v", v.ID, err)
	}
	return h.journal
}

// excuse allows gaps in all that has been applied so far.
func (h *historyVolume) excuse() {
	h.complete = max(h.complete, h.sim.swarm.chronicle.history.lastZxid())
}

// mayLack reports whether something explains a gap after a zxid.
func (h *historyVolume) mayLack(after int64) bool {
	return after < h.complete || h.failing || h.damaged || h.sim.sp.history.bounded
}

// restored notes the zxid of a snapshot that the server has loaded. If it came from the leader, it explains a gap.
func (h *historyVolume) restored(zxid int64) {
	if !h.snapshots[zxid] {
		h.complete = max(h.complete, zxid)
	}
}

// tick runs the journal's writer now and then, and draws its faults.
func (h *historyVolume) tick() {
	s := h.sim
	if h.failing && !h.full && s.Now >= h.errsUntil {
		h.fs.Clear()
		_ = h.journal.Sync() // it reports earlier failures
		if err := h.journal.Sync(); err != nil {
			s.Fail("server %d: the journal does not recover: %v", h.srv.ID, err)
		}
		h.excuse()
		h.failing = false
	}
	if h.rand.Chance(s.sp.history.step) {
		h.journal.Step()
	}
	if !s.Calm && h.rand.Chance(s.sp.history.trouble) {
		s.swarmStats.History.Faults++
		h.fault()
	}
}

func (h *historyVolume) fault() {
	v, r := h.srv, h.rand
	switch names, _ := h.mem.List(historyDir); r.IntN(3) {
	case 0:
		h.failing, h.errsUntil = true, h.sim.Now+r.Between(10, 1000)*millisecond
		h.fs.Add(&vfstest.Rule{Ops: vfstest.OpChange, Nth: 1 + r.IntN(10), Last: r.IntN(30) - 10, Err: syscall.EIO, Written: r.IntN(2000)})
	case 1:
		h.excuse()
		_ = h.journal.PurgeAt(v.ClockMs()-r.Between(0, 3000), v.ClockMs()) // it fails with the disk
	case 2:
		if i := r.IntN(len(names) + 1); i < len(names) && strings.HasSuffix(names[i], ".seg") {
			name := historyDir + "/" + names[i]
			if size, _ := h.mem.Stat(name); size > 0 && h.mem.FlipBit(name, r.Int64N(size), uint(r.IntN(8))) == nil {
				h.damaged = true
			}
		}
	}
}

// Fill leaves little space, which the journal may increase by deleting history.
func (h *historyVolume) Fill() {
	free, _ := h.mem.Free(historyDir)
	h.mem.SetCapacity(engine.DiskBytes - int64(free) + h.rand.Between(0, 1<<h.rand.IntN(18)))
	h.full, h.failing = true, true
}

// MakeSpace implements engine.Volume.
func (h *historyVolume) MakeSpace() {
	h.full = false
	h.mem.SetCapacity(engine.DiskBytes)
}

// LosePower may interrupt the writer of a process that was running.
func (h *historyVolume) LosePower() {
	if h.journal != nil && h.rand.Chance(0.5) {
		h.mem.CutPower(h.rand.Between(0, 1<<h.rand.IntN(7)))
		_ = h.journal.Sync() // the power fails, or it does not
	}
	h.journal = nil
	h.mount(h.mem.Crash(h.rand))
}

package engine

import (
	crand "crypto/rand"
	"encoding/binary"
	"errors"
	"math"
	mrand "math/rand/v2"

	"gopherwood/internal/engine/node"
	"gopherwood/internal/engine/raftlog"
	"gopherwood/internal/platform/member"
	"gopherwood/internal/platform/vfs/vfstest"
)

// Server is one machine: its disk and its clock stay when its processes come and go.
type Server struct {
	sim          *Simulation
	ID           uint16
	disk         *disk
	mode         applyMode // of its next process
	db           *database // empty until the mode is applyDurable
	priority     int
	raftID       member.ID
	Incarnations uint64
	starts       uint64
	mirror       *mirror
	founder      bool      // of the first members: its log begins with the founding record
	founderID    member.ID // its raft id then

	offsetMs  int64 // of its clock
	driftPpm  int64
	slow      slowdown
	driftedMs int64    // makes up for changes of driftPpm
	Process   *Process // nil while it is down
	observer  bool     // it is to stay a learner
	starting  bool
	Rotten    bool    // its disk is damaged, or has lied, and no process has begun with that yet
	harms     uint64  // how often that was: as many batches may be missing at the end
	batches   uint64  // durable ones that its log had when its last process ended; 0 if it was stopped in good order
	links     []*link // to the server with id i+1 at i; nil to itself

	diskRand, timeRand, netRand Random
	jitter                      *mrand.ChaCha8 // of raft's elections
}

func newServer(s *Simulation, id uint16) *Server {
	v := &Server{sim: s, ID: id, priority: s.Params.priorityOf(id), observer: int(id) > s.Params.servers-s.Params.Observers}
	v.founder, v.mode, v.db = !v.observer, s.Params.modeOf(id), newDatabase(v)
	seed := s.script.seed
	v.diskRand, v.timeRand, v.netRand = newRandom(seed, streamDisk, uint64(id)), newRandom(seed, streamTime, uint64(id)), newRandom(seed, streamNet, uint64(id))
	var key [32]byte
	for i, r := 0, newRandom(seed, streamJitter, uint64(id)); i < len(key); i += 8 {
		binary.LittleEndian.PutUint64(key[i:], r.Uint64())
	}
	v.jitter = mrand.NewChaCha8(key)
	v.incarnate()
	v.founderID = v.raftID
	v.offsetMs, v.driftPpm = v.timeRand.Between(-500, 500), v.timeRand.Between(-200, 200)
	v.newDisk()
	return v
}

// incarnate draws an incarnation, at random as replica does, and so a raft id.
func (v *Server) incarnate() {
	v.Incarnations++
	for v.raftID == 0 || v.sim.ghost.mirrors[v.raftID] != nil {
		v.raftID = member.MakeID(v.ID, v.timeRand.Uint64N(0xfff)+1)
	}
}

func (v *Server) newDisk() {
	v.disk = newDisk(v)
	v.mirror = &mirror{}
	v.sim.ghost.mirrors[v.raftID] = v.mirror
}

// ClockMs is the server's wall clock.
func (v *Server) ClockMs() int64 { return startMs + v.offsetMs + v.monotonicMs() }

// monotonicMs drifts with the wall clock, and never jumps.
func (v *Server) monotonicMs() int64 {
	return v.driftedMs + (v.sim.Now+v.sim.Now/1000*v.driftPpm/1000)/1000
}

const dataDir = "data"

// errDoubt says that the last write before a crash cannot be read: it could be torn, and the simulator knows that it was damaged after
// it was durable. That no log can tell; a watermark limits it to the last tenth of a second.
var errDoubt = errors.New("the last write is gone")

// start starts a process if there is none.
func (v *Server) start() {
	if v.Process != nil {
		return
	}
	s := v.sim
	v.starts++
	s.Processes++
	p := &Process{sim: s, Server: v, raftID: v.raftID, Origin: member.MakeID(v.ID, v.starts), disk: v.disk, up: map[member.ID]bool{}}
	p.audit = newAuditor(p)
	if v.mode != applySync {
		p.applier = newApplier(p)
	}
	if v.mode == applyDurable {
		p.store = &store{p: p, db: v.db}
	}
	v.Process = p
	v.disk.troubled = false
	s.Log(v.ID, lineStarts, uint64(v.raftID), uint64(p.Origin), 0)
	crand.Reader = v.jitter
	err := p.open()
	switch {
	case v.disk.off():
		v.powerWasCut()
	case p.dead: // in its first steps
	case err == nil:
		v.Rotten, v.harms = v.Rotten && v.disk.lie != writeTrue, 0 // what it found is what it goes on with
		v.db.swapped = false
		if p.audit.front != nil {
			p.audit.front.Started()
		}
		s.TroubleAt = s.Now
		s.serverStarted(v)
	default:
		v.cannotStart(err)
	}
}

// cannotStart ends a process whose disk does not let it begin. Damage costs the server its disk; errors and want of
// space pass.
func (v *Server) cannotStart(err error) {
	s := v.sim
	var corrupt *raftlog.CorruptError
	var mismatch *node.MarkError
	switch {
	case errors.As(err, &mismatch) && (v.db.swapped || v.Rotten):
		v.Process.note("rejoins as a new member: %s", mismatch.Reason)
		s.Stats.Apply.Rejoins++
		v.dropLog()
	case v.Rotten && (errors.As(err, &corrupt) || errors.Is(err, errDoubt)):
		s.Log(v.ID, lineDamaged, 0, 0, 0)
		s.Stats.Condemned++
		v.wipe()
	case v.disk.troubled && errors.Is(err, errDisk), errors.Is(err, raftlog.ErrNoSpace) && v.disk.full, errors.Is(err, errDatabase):
		s.Stats.StartFailures++
		v.end(false)
	default:
		s.Fail("server %d cannot start: %v", v.ID, err)
	}
	v.RestartIn(max(v.downtime(), 20*millisecond))
}

// Kill ends the process; what it wrote is there, synced or not.
func (v *Server) Kill() { v.end(false) }

// LosePower ends the process, if there is one, and what was not durable is there or not, sector by sector.
func (v *Server) LosePower() {
	v.end(true)
	r := v.diskRand
	var choose vfstest.Chooser = r
	switch r.IntN(4) {
	case 0:
		choose = always(0)
	case 1:
		choose = always(math.MaxInt)
	}
	v.disk.losePower(choose)
	v.db.losePower()
}

// powerWasCut is called when an operation has failed for want of power.
func (v *Server) powerWasCut() {
	v.sim.Stats.Torn++
	v.LosePower()
	v.RestartIn(v.downtime())
}

// always chooses the n-th outcome or, if there are fewer, the last.
type always int

func (a always) IntN(n int) int { return min(int(a), n-1) }

func (v *Server) end(silent bool) {
	p := v.Process
	if p == nil {
		return
	}
	p.dead, v.Process = true, nil
	if p.log != nil {
		v.batches = p.log.Recovered().Batches + p.durable
	}
	if silent {
		v.sim.Log(v.ID, lineNoPower, 0, 0, 0)
	} else {
		v.sim.Log(v.ID, lineDies, 0, 0, 0)
	}
	if p.audit.front != nil {
		p.audit.front.Ended(silent)
	}
	v.sim.serverEnded(v, silent)
}

// RestartIn starts the server after a while, unless somebody did before.
func (v *Server) RestartIn(us int64) {
	if v.starting {
		return
	}
	v.starting = true
	v.sim.After(us, func() {
		v.starting = false
		v.start()
	})
}

// wipe takes the disk away: the server comes back under a new raft id and has to join.
func (v *Server) wipe() {
	v.dropLog()
	v.db.loseDisk()
}

// dropLog is wipe without harm to the database.
func (v *Server) dropLog() {
	v.end(true)
	v.founder = false
	v.incarnate()
	v.newDisk()
}

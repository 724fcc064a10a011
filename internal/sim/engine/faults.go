package engine

// The faults, in the order of faultTable and params.weights.
const (
	faultKill = iota
	faultPower
	faultPowerAll
	faultTornWrite
	faultStop
	faultPause
	faultSlowLoop
	faultPartition
	faultOneWay
	faultFlap
	faultBreakLink
	faultHalfOpen
	faultSlowLink
	faultBadNet
	faultStallDisk
	faultFullDisk
	faultReadErrors
	faultSyncError
	faultWipe
	faultRot
	faultRotLive
	faultLostWrite
	faultMisdirected
	faultDisaster
	faultClock
	faultDrift
	faultSnapshot
	faultTransfer
	faultReshape
	faultSlowApply
	faultHangApply
	faultStopInJob
	faultFlood
	faultApplyMode
	faultExport
	faultDatabaseError
	faultDatabaseLost
	faultDatabaseReverted
	faultDatabaseForeign
	faultSlowDisks
	faultSlowLinks
	faultWrongClock
	faultKinds

	// applyFaults ends those that need a node.Applier; the rest is planned by planSlowness.
	applyFaults = faultSlowDisks
	// baseFaults is how many of them come before those.
	baseFaults = faultSlowApply
)

// diskLosing are the faults after which a disk may be as good as lost.
var diskLosing = [...]int{faultWipe, faultRot, faultRotLive, faultLostWrite, faultMisdirected}

// fault is a kind of thing that goes wrong. do draws the rest from s.faults, and says whether anything happened: a server may be down, or the ensemble
// may not be able to bear it now.
type fault struct {
	name string
	do   func(s *Simulation, v *Server) bool
}

var faultTable = [faultKinds]fault{
	faultKill:        {"kill", (*Simulation).faultKill},
	faultPower:       {"power", (*Simulation).faultPower},
	faultPowerAll:    {"power-all", (*Simulation).faultPowerAll},
	faultTornWrite:   {"torn-write", (*Simulation).faultTornWrite},
	faultStop:        {"stop", (*Simulation).faultStop},
	faultPause:       {"pause", (*Simulation).faultPause},
	faultSlowLoop:    {"slow-loop", (*Simulation).faultSlowLoop},
	faultPartition:   {"partition", (*Simulation).faultPartition},
	faultOneWay:      {"one-way", (*Simulation).faultOneWay},
	faultFlap:        {"flap", (*Simulation).faultFlap},
	faultBreakLink:   {"break-link", (*Simulation).faultBreakLink},
	faultHalfOpen:    {"half-open", (*Simulation).faultHalfOpen},
	faultSlowLink:    {"slow-link", (*Simulation).faultSlowLink},
	faultBadNet:      {"bad-net", (*Simulation).faultBadNet},
	faultStallDisk:   {"stall-disk", (*Simulation).faultStallDisk},
	faultFullDisk:    {"full-disk", (*Simulation).faultFullDisk},
	faultReadErrors:  {"read-errors", (*Simulation).faultReadErrors},
	faultSyncError:   {"sync-error", (*Simulation).faultSyncError},
	faultWipe:        {"wipe", (*Simulation).faultWipe},
	faultRot:         {"rot", (*Simulation).faultRot},
	faultRotLive:     {"rot-live", (*Simulation).faultRotLive},
	faultLostWrite:   {"lost-write", (*Simulation).faultLostWrite},
	faultMisdirected: {"misdirected", (*Simulation).faultMisdirected},
	faultDisaster:    {"disaster", (*Simulation).faultDisaster},
	faultClock:       {"clock", (*Simulation).faultClock},
	faultDrift:       {"drift", (*Simulation).faultDrift},
	faultSnapshot:    {"snapshot", (*Simulation).faultSnapshot},
	faultTransfer:    {"transfer", (*Simulation).faultTransfer},
	faultReshape:     {"reshape", (*Simulation).faultReshape},

	faultSlowApply:        {"slow-apply", (*Simulation).faultSlowApply},
	faultHangApply:        {"hang-apply", (*Simulation).faultHangApply},
	faultStopInJob:        {"stop-in-job", (*Simulation).faultStopInJob},
	faultFlood:            {"flood", (*Simulation).faultFlood},
	faultApplyMode:        {"apply-mode", (*Simulation).faultApplyMode},
	faultExport:           {"export", (*Simulation).faultExport},
	faultDatabaseError:    {"database-error", (*Simulation).faultDatabaseError},
	faultDatabaseLost:     {"database-lost", (*Simulation).faultDatabaseLost},
	faultDatabaseReverted: {"database-reverted", (*Simulation).faultDatabaseReverted},
	faultDatabaseForeign:  {"database-foreign", (*Simulation).faultDatabaseForeign},

	faultSlowDisks:  {"slow-disks", (*Simulation).faultSlowDisks},
	faultSlowLinks:  {"slow-links", (*Simulation).faultSlowLinks},
	faultWrongClock: {"wrong-clock", (*Simulation).faultWrongClock},
}

// scheduleFaults lets things go wrong until the fault phase ends, and then heals.
func (s *Simulation) scheduleFaults() {
	s.After(s.Params.FaultPhase, s.heal)
	for _, f := range s.script.Faults {
		s.After(f.at, func() { s.fault(f) })
	}
}

func (s *Simulation) fault(f planned) {
	if s.Calm {
		return
	}
	s.faults = newRandom(s.script.seed, streamFault, f.rand)
	v := s.Servers[s.faults.IntN(len(s.Servers))]
	if s.faults.Chance(0.3) { // the leader is the most interesting victim
		for _, w := range s.Servers {
			if w.Process != nil && w.Process.Lead.Mine {
				v = w
			}
		}
	}
	s.trace.add(traceLine{at: s.Now, server: v.ID, format: lineFault, note: faultTable[f.kind].name})
	if faultTable[f.kind].do(s, v) {
		s.Stats.Faults[f.kind]++
	} else {
		s.Log(v.ID, lineSpared, 0, 0, 0)
	}
}

// downtime is how long a server is down.
func (v *Server) downtime() int64 {
	if v.sim.Calm {
		return 10 * millisecond
	}
	return v.timeRand.About(v.sim.Params.downUs)
}

func (s *Simulation) faultKill(v *Server) bool {
	was := v.Process != nil
	if was {
		v.Kill()
	}
	v.RestartIn(v.downtime())
	return was
}

func (s *Simulation) faultPower(v *Server) bool {
	v.LosePower()
	v.RestartIn(v.downtime())
	return true
}

// faultPowerAll cuts the power of several servers at the same moment, of all more often than not.
func (s *Simulation) faultPowerAll(*Server) bool {
	all := s.faults.Chance(0.6)
	for _, v := range s.Servers {
		if all || s.faults.Chance(0.6) {
			s.faultPower(v)
		}
	}
	return true
}

// faultTornWrite cuts the power in the middle of something that the server is about to write, be it the log, a segment, the
// watermark or a snapshot.
func (s *Simulation) faultTornWrite(v *Server) bool {
	if v.disk.armed {
		return false
	}
	v.disk.cutPower(1 + s.faults.Int64N(1<<s.faults.IntN(12)))
	return true
}

func (s *Simulation) faultStop(v *Server) bool {
	if v.Process == nil || v.Process.Paused || v.disk.armed || v.disk.full || v.disk.failing() {
		return false
	}
	v.Process.stop()
	v.RestartIn(v.downtime())
	return true
}

func (s *Simulation) faultPause(v *Server) bool {
	if v.Process == nil || v.Process.Paused {
		return false
	}
	v.Process.pause(s.faults.Between(1, 1<<s.faults.IntN(13)) * millisecond)
	return true
}

// faultSlowLoop lets a process come to do something only now and then, as one does that has no processor to itself.
func (s *Simulation) faultSlowLoop(v *Server) bool {
	p := v.Process
	if p == nil || p.Paused {
		return false
	}
	r, until := s.faults, s.Now+s.faults.Between(100, 4000)*millisecond
	nap := s.faults.Between(1, 100) * millisecond
	s.Log(v.ID, "is slow for %d ms", uint64((until-s.Now)/millisecond), 0, 0)
	var again func()
	again = func() {
		if p.dead || s.Calm || s.Now > until {
			return
		}
		if !p.Paused {
			p.pause(1 + r.About(nap))
		}
		s.After(1+r.About(2*nap), again)
	}
	again()
	return true
}

func (s *Simulation) faultClock(v *Server) bool {
	v.offsetMs += s.faults.Between(-5000, 5000)
	s.Log(v.ID, "has its clock set to %d", uint64(v.ClockMs()), 0, 0)
	return true
}

// faultDrift lets a clock run up to a tenth too fast or too slow: the one that gives the time, and the one that ticks.
func (s *Simulation) faultDrift(v *Server) bool {
	before := v.monotonicMs()
	v.driftPpm = s.faults.Between(-100_000, 100_000)
	v.driftedMs += before - v.monotonicMs()
	s.Log(v.ID, "has a clock that goes %d thousandths of its speed", uint64(1000+v.driftPpm/1000), 0, 0)
	return true
}

func (s *Simulation) faultSnapshot(v *Server) bool {
	p := v.Process
	if p == nil || p.Node == nil || p.Paused {
		return false
	}
	p.run(func() {
		if err := p.Node.TakeSnapshot(); err != nil {
			s.Fail("server %d: take a snapshot: %v", v.ID, err)
		}
	})
	return true
}

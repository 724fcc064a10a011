package engine

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// applier is that of the server's node; nil if there is none.
func (v *Server) applier() *applier {
	if v.Process == nil || v.Process.Node == nil {
		return nil
	}
	return v.Process.applier
}

// faultSlowApply makes jobs take up to several timeouts for a while. They keep making progress.
func (s *Simulation) faultSlowApply(v *Server) bool {
	a := v.applier()
	if a == nil {
		return false
	}
	s.noteSteady()
	a.slowUs, a.slowUntil = 10*millisecond<<s.faults.IntN(7), s.Now+s.faults.Between(100, 2000)*millisecond
	s.Log(v.ID, "has a state machine that takes %d ms per job", uint64(a.slowUs/millisecond), 0, 0)
	return true
}

func (s *Simulation) faultHangApply(v *Server) bool {
	a := v.applier()
	if a == nil {
		return false
	}
	s.noteSteady()
	a.hungUntil = s.Now + s.faults.Between(10, 256<<s.faults.IntN(5))*millisecond
	s.Log(v.ID, "has a state machine that hangs for %d ms", uint64((a.hungUntil-s.Now)/millisecond), 0, 0)
	return true
}

// faultStopInJob stops a process between two of the next commands, mostly within an entry.
func (s *Simulation) faultStopInJob(v *Server) bool {
	a := v.applier()
	if a != nil {
		a.stopIn = 2 + s.faults.IntN(8)
	}
	return a != nil
}

// faultFlood makes the leader's state machine hang, and submits more there than may be queued for it. Once per run.
func (s *Simulation) faultFlood(*Server) bool {
	for _, v := range s.Servers {
		a := v.applier()
		if a == nil || !a.p.Lead.Mine || a.p.Paused || s.Params.Workload != "ledger" || s.Stats.Faults[faultFlood] > 0 {
			continue
		}
		a.hungUntil = s.Now + second
		s.Log(v.ID, "is flooded with commands while its state machine hangs", 0, 0, 0)
		a.p.run(func() {
			c, ballast := s.newClient(), make([]byte, floodCommandBytes)
			for range floodBytes / floodCommandBytes {
				a.p.submit([][]byte{append(ledgerCommand(s, c), ballast...)}, nil)
			}
		})
		return true
	}
	return false
}

// faultApplyMode restarts a server in another mode, as an upgrade does. There is no way back from a database.
func (s *Simulation) faultApplyMode(v *Server) bool {
	if v.mode == applyDurable {
		return false
	}
	v.mode = [...]applyMode{applySync, applyAsync, applyDurable}[s.faults.IntN(3)]
	s.Log(v.ID, "is restarted in apply mode %c", uint64(v.mode), 0, 0)
	return s.faultKill(v)
}

// faultExport asks for the state as a backup does.
func (s *Simulation) faultExport(v *Server) bool {
	if v.applier() == nil || v.Process.store == nil || v.Process.checked <= 1 {
		return false
	}
	v.Process.run(func() { v.Process.Node.RequestExport() })
	return true
}

// faultDatabaseError makes one of the next commits or flushes fail.
func (s *Simulation) faultDatabaseError(v *Server) bool {
	if v.mode != applyDurable {
		return false
	}
	v.db.failIn = 1 + s.faults.IntN(8)
	return true
}

func (s *Simulation) faultDatabaseLost(v *Server) bool {
	return s.swapDatabase(v, "loses its database", image{})
}

func (s *Simulation) faultDatabaseReverted(v *Server) bool {
	old := v.db.old
	return len(old) > 0 && s.swapDatabase(v, "gets an old copy of its database", old[s.faults.IntN(len(old))])
}

// faultDatabaseForeign gives a server an empty state with a mark that fits its log, but is another ensemble's
// (docs/format/mark.md).
func (s *Simulation) faultDatabaseForeign(v *Server) bool {
	mark := bytes.Clone(v.db.current().mark)
	if mark == nil {
		return false
	}
	end := len(mark) - crc32.Size
	binary.LittleEndian.PutUint64(mark[1:], EnsembleID+1)
	binary.LittleEndian.PutUint32(mark[end:], crc32.Checksum(mark[:end], crc32.MakeTable(crc32.Castagnoli)))
	return s.swapDatabase(v, "gets the database of another ensemble", image{mark: mark})
}

// swapDatabase restarts a server with another database. It may have to give up its log, so that counts as a lost disk.
func (s *Simulation) swapDatabase(v *Server, line string, with image) bool {
	if v.mode != applyDurable || !s.canLose(v) {
		return false
	}
	s.faultKill(v)
	s.Log(v.ID, line, 0, 0, 0)
	v.db.replace(with)
	v.db.swapped = true
	return true
}

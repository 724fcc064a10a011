package sim

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
)

// applier is that of the server's node; nil if there is none.
func (v *server) applier() *applier {
	if v.proc == nil || v.proc.node == nil {
		return nil
	}
	return v.proc.applier
}

// faultSlowApply makes jobs take up to several timeouts for a while. They keep making progress.
func (s *simulation) faultSlowApply(v *server) bool {
	a := v.applier()
	if a == nil {
		return false
	}
	s.noteSteady()
	a.slowUs, a.slowUntil = 10*millisecond<<s.faults.IntN(7), s.now+s.faults.between(100, 2000)*millisecond
	s.log(v.id, "has a state machine that takes %d ms per job", uint64(a.slowUs/millisecond), 0, 0)
	return true
}

func (s *simulation) faultHangApply(v *server) bool {
	a := v.applier()
	if a == nil {
		return false
	}
	s.noteSteady()
	a.hungUntil = s.now + s.faults.between(10, 256<<s.faults.IntN(5))*millisecond
	s.log(v.id, "has a state machine that hangs for %d ms", uint64((a.hungUntil-s.now)/millisecond), 0, 0)
	return true
}

// faultStopInJob stops a process between two of the next commands, mostly within an entry.
func (s *simulation) faultStopInJob(v *server) bool {
	a := v.applier()
	if a != nil {
		a.stopIn = 2 + s.faults.IntN(8)
	}
	return a != nil
}

// faultFlood makes the leader's state machine hang, and submits more there than may be queued for it. Once per run.
func (s *simulation) faultFlood(*server) bool {
	for _, v := range s.servers {
		a := v.applier()
		if a == nil || !a.p.lead.Mine || a.p.paused || s.p.workload != "ledger" || s.stats.Faults[faultFlood] > 0 {
			continue
		}
		a.hungUntil = s.now + second
		s.log(v.id, "is flooded with commands while its state machine hangs", 0, 0, 0)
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
func (s *simulation) faultApplyMode(v *server) bool {
	if v.mode == applyDurable {
		return false
	}
	v.mode = [...]applyMode{applySync, applyAsync, applyDurable}[s.faults.IntN(3)]
	s.log(v.id, "is restarted in apply mode %c", uint64(v.mode), 0, 0)
	return s.faultKill(v)
}

// faultExport asks for the state as a backup does.
func (s *simulation) faultExport(v *server) bool {
	if v.applier() == nil || v.proc.store == nil || v.proc.checked <= 1 {
		return false
	}
	v.proc.run(func() { v.proc.node.RequestExport() })
	return true
}

// faultDatabaseError makes one of the next commits or flushes fail.
func (s *simulation) faultDatabaseError(v *server) bool {
	if v.mode != applyDurable {
		return false
	}
	v.db.failIn = 1 + s.faults.IntN(8)
	return true
}

func (s *simulation) faultDatabaseLost(v *server) bool {
	return s.swapDatabase(v, "loses its database", image{})
}

func (s *simulation) faultDatabaseReverted(v *server) bool {
	old := v.db.old
	return len(old) > 0 && s.swapDatabase(v, "gets an old copy of its database", old[s.faults.IntN(len(old))])
}

// faultDatabaseForeign gives a server an empty state with a mark that fits its log, but is another ensemble's
// (docs/format/mark.md).
func (s *simulation) faultDatabaseForeign(v *server) bool {
	mark := bytes.Clone(v.db.current().mark)
	if mark == nil {
		return false
	}
	end := len(mark) - crc32.Size
	binary.LittleEndian.PutUint64(mark[1:], ensembleID+1)
	binary.LittleEndian.PutUint32(mark[end:], crc32.Checksum(mark[:end], crc32.MakeTable(crc32.Castagnoli)))
	return s.swapDatabase(v, "gets the database of another ensemble", image{mark: mark})
}

// swapDatabase restarts a server with another database. It may have to give up its log, so that counts as a lost disk.
func (s *simulation) swapDatabase(v *server, line string, with image) bool {
	if v.mode != applyDurable || !s.canLose(v) {
		return false
	}
	s.faultKill(v)
	s.log(v.id, line, 0, 0, 0)
	v.db.replace(with)
	v.db.swapped = true
	return true
}

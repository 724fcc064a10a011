package masters

import (
	"slices"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// seen is what a storage server has said last.
type seen struct {
	at      time.Time
	disks   []wire.Room
	level   uint16
	delayMs int64
	deleted []string
}

func (s *seen) up() bool { return s != nil && time.Since(s.at) < SilentAfter }

// hear takes what a storage server says, and returns which of its reports may be answered.
func (l *leader) hear(p *wire.Pulse) ([]bool, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _ := l.m.state.now()
	if p.Level < f.Level {
		return nil, wire.Refused(wire.Invalid, "the cluster uses feature level %d: upgrade server %d", f.Level, p.Server)
	}
	l.detectRollback(&f, p)
	l.seen[p.Server] = &seen{time.Now(), p.Disks, p.Level, p.DelayMs, p.Deleted}
	if l.rolledBack.Load() {
		return nil, errRestored
	}
	for _, d := range p.Disks {
		if d.Mark > l.marks[d.Disk] && d.Disk != 0 {
			l.marks[d.Disk], l.unsaved[d.Disk] = d.Mark, d.Mark
		}
	}
	heard := make([]bool, len(p.Reports))
	for i, r := range p.Reports {
		heard[i] = l.judge.Heard(l.now(), r)
	}
	return heard, nil
}

// saveMarks has the masters agree on the watermarks that have risen.
func (l *leader) saveMarks() {
	l.mu.Lock()
	marks := l.unsaved
	l.unsaved = make(map[uint64]uint64)
	l.mu.Unlock()
	if len(marks) > 0 { // only disks of an upgraded cluster have any
		l.propose(&wire.Command{Do: wire.Watermark, Marks: marks})
	}
}

// answer tells a server what its targets may do. ok is false while the leader has no right to tell the time yet.
func (l *leader) answer(p *wire.Pulse, heard []bool) (a *wire.Heard, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	f, _ := l.m.state.now()
	a = &wire.Heard{ExtraLeaseMs: l.leases.granted}
	a.Changes, _ = l.m.state.age()
	if a.Time, ok = l.tell(); !ok || l.rolledBack.Load() {
		return nil, false
	}
	for _, d := range p.Disks {
		if mark := l.marks[d.Disk]; mark > d.Mark {
			if a.Marks == nil {
				a.Marks = make(map[uint64]uint64)
			}
			a.Marks[d.Disk] = mark
		}
	}
	for i, r := range p.Reports {
		if !heard[i] || int(r.Target.Chain()) >= len(f.Chains) {
			continue
		}
		c := &f.Chains[r.Target.Chain()]
		if l.judge.Answers(c, r.Target) {
			if c.Version == r.Chain {
				a.Same = append(a.Same, r.Target)
			} else {
				a.Chains = append(a.Chains, *c)
			}
		}
		if slices.ContainsFunc(c.Members, l.isFull) {
			a.Full = append(a.Full, c.ID)
		}
	}
	return a, true
}

// isFull says whether a member's disk takes no more. l.mu is held.
func (l *leader) isFull(m topology.Member) bool {
	s, disk := l.seen[m.Target.Slot().Server()], int(m.Target.Slot().Disk())
	return m.State <= topology.Syncing && s != nil && disk < len(s.disks) && s.disks[disk].Full
}

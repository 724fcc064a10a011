package replica

import (
	"cmp"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// descent is what a server knows of its data's lineage, and of data that its ensemble lacks. Servers tell each other their
// lineages in the handshake, which is also how a new member learns the ensemble's ancestors. Any goroutine may use it.
type descent struct {
	r       *Replica
	scanned uint64 // the loop has looked for the last write up to this index

	mu        sync.Mutex
	ensemble  uint64 // 0 until it is formed
	ancestors lineage.Lineage
	end       lineage.Point
	aside     []asideLog
	stray     string                     // see logDisk.stray
	left      []LeftBehind               // those of aside that the ensemble lacks
	offered   map[uint16]lineage.Lineage // by the servers that were dialled; at most maxPeers
	fenced    map[uint16]string          // lineages of servers that were fenced with newer data; at most maxPeers
}

// asideMark begins the lineage that a server without data offers for what it has set aside.
const asideMark = "old="

// open reads the directory, before there are other goroutines.
func (s *descent) open(r *Replica) {
	d := &r.dir
	s.r, s.offered, s.fenced = r, map[uint16]lineage.Lineage{}, map[uint16]string{}
	maps.Copy(s.fenced, d.local.Fenced)
	if !d.id.formed() {
		s.aside = d.logsSetAside() // otherwise watchSetAside reads them, without delaying the start
		if len(s.aside) == 0 {
			s.stray = d.logDisk.stray()
		}
		return
	}
	s.ensemble, s.ancestors, s.end = d.id.ClusterID, lineage.Parse(d.local.Ancestors), endOfWrites(d.log)
	s.scanned, _ = d.log.LastIndex()
}

// tick follows the log. Loop goroutine.
func (s *descent) tick() {
	log := s.r.dir.log
	last, _ := log.LastIndex()
	if last == s.scanned {
		return
	}
	end, found := lastWrite(log, s.scanned)
	if s.scanned = last; found {
		s.mu.Lock()
		defer s.mu.Unlock()
		end.TimeMs = cmp.Or(end.TimeMs, s.end.TimeMs)
		s.end = end
	}
}

// formed names the ensemble of a server that has just got a new log.
func (s *descent) formed(ensemble uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ensemble, s.end, s.scanned = ensemble, lineage.Point{}, 0
}

// own is the lineage of this server's data; nil before it has an ensemble.
func (s *descent) own() lineage.Lineage {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ensemble == 0 {
		return nil
	}
	return s.ancestors.Then(lineage.Stage{Ensemble: s.ensemble, End: s.end})
}

// ensembleWide is own with all that the ensemble has or will have: Raft sees to that part.
func (s *descent) ensembleWide() lineage.Lineage {
	l := s.own()
	if l != nil {
		l[len(l)-1].End = lineage.Point{Term: math.MaxUint64, Index: math.MaxUint64, TimeMs: math.MaxInt64}
	}
	return l
}

// setAside is a directory with data that was set aside, or left in the log directory, before a start without data; "" if
// there is none.
func (s *descent) setAside() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.aside) == 0 {
		return s.stray
	}
	return s.aside[0].dir
}

// offer is peer.Config.Lineage.
func (s *descent) offer() string {
	if own := s.own(); own != nil {
		return own.String()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var latest lineage.Lineage
	for _, a := range s.aside {
		if a.lineage.Last().End.TimeMs >= latest.Last().End.TimeMs && a.lineage != nil {
			latest = a.lineage
		}
	}
	return asideMark + latest.String()
}

// heard is peer.Config.Offered.
func (s *descent) heard(server uint16, text string) {
	text, isAside := strings.CutPrefix(text, asideMark)
	theirs := lineage.Parse(text)
	s.mu.Lock()
	if _, known := s.offered[server]; known || len(s.offered) < maxPeers {
		s.offered[server] = theirs
	}
	learned := !isAside && theirs.Last().Ensemble == s.ensemble && len(theirs.Ancestors()) > len(s.ancestors)
	if learned {
		s.ancestors = theirs.Ancestors()
	}
	s.mu.Unlock()
	if learned {
		s.save()
	}
}

// offeredBy is what a server has last offered; false if it is of a version that offers nothing.
func (s *descent) offeredBy(server uint16) (lineage.Lineage, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l, ok := s.offered[server]
	return l, ok
}

// noteFenced remembers a server that is being fenced, if it has newer data. It will not be there to say so itself.
func (s *descent) noteFenced(server uint16, text string) {
	v := lineage.Compare(s.ensembleWide(), lineage.Parse(text))
	if _, listed := s.r.cfg.Peers[server]; !listed || v.Relation == lineage.Contained {
		return
	}
	s.mu.Lock()
	changed := s.fenced[server] != text
	s.fenced[server] = text
	s.mu.Unlock()
	if changed {
		s.r.log.Warn("a server that was fenced holds "+v.Amount(0)+`; keep its data directory, and run "gopherwood cluster doctor"`, "server", member.Number(server))
		s.save()
	}
}

// admitted forgets what a server had when it was fenced. If it has set that aside, it reports it itself.
func (s *descent) admitted(server uint16) {
	s.mu.Lock()
	_, was := s.fenced[server]
	delete(s.fenced, server)
	s.mu.Unlock()
	if was {
		s.save()
	}
}

// save has the loop write what is to outlast a restart.
func (s *descent) save() {
	s.r.call(func() {
		s.mu.Lock()
		s.r.dir.local.Ancestors, s.r.dir.local.Fenced = s.ancestors.String(), maps.Clone(s.fenced)
		s.mu.Unlock()
		s.r.lists.save()
	}, nil)
}

// watchSetAside compares what was set aside with the ensemble, for as long as there is any. A server is stopped while its data
// is set aside, so no more appears.
func (s *descent) watchSetAside(unread bool) {
	d := directory{fs: s.r.cfg.fs, path: s.r.cfg.Dir}
	s.mu.Lock()
	aside := s.aside
	s.mu.Unlock()
	if unread {
		aside = d.logsSetAside()
	}
	for compared := ""; len(aside) > 0; {
		if slices.ContainsFunc(aside, func(a asideLog) bool { return !d.looksLikeData(a.dir) }) {
			aside, compared = d.logsSetAside(), "" // it may have been renamed
		}
		if ours := s.ensembleWide(); ours != nil && ours.String() != compared || len(aside) == 0 {
			s.compare(aside, ours)
			compared = ours.String()
		}
		if !concurrent.Sleep(s.r.ctx, asidePoll) {
			return
		}
	}
}

func (s *descent) compare(aside []asideLog, ours lineage.Lineage) {
	var all []LeftBehind
	for _, a := range aside {
		left, v, found := a.beyond(s.r.cfg.fs, ours)
		if found && (v.Relation == lineage.Newer || !a.precedesRejoin(s.r.cfg.fs, s.r.cfg.Dir)) {
			left.ServerID = s.r.cfg.ServerID
			all = append(all, left)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aside, s.left = aside, all
}

// leftBehind is Status.LeftBehind.
func (s *descent) leftBehind() []LeftBehind {
	ours := s.ensembleWide()
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.left)
	for _, server := range slices.Sorted(maps.Keys(s.fenced)) {
		if _, listed := s.r.cfg.Peers[server]; listed {
			v := lineage.Compare(ours, lineage.Parse(s.fenced[server]))
			all = append(all, LeftBehind{ServerID: server, Amount: v.Amount(0), Unexpected: v.Relation == lineage.Newer && !v.Consent})
		}
	}
	return all
}

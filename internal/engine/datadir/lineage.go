package datadir

import (
	"cmp"
	"context"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// LineageTracker is what a server knows of its data's lineage, and of data that its ensemble lacks. Servers tell each other their
// lineages in the handshake, which is also how a new member learns the ensemble's ancestors. Any goroutine may use it.
type LineageTracker struct {
	d       *Dir
	peers   map[uint16]string // the configured servers
	changed func()            // asks the directory's owner to call Stage, and to save the local state
	scanned uint64            // the loop has looked for the last write up to this index

	mu        sync.Mutex
	ensemble  uint64 // 0 until it is formed
	ancestors lineage.Lineage
	end       lineage.Point
	aside     []asideLog
	stray     string                     // see strayLog
	left      []LeftBehind               // those of aside that the ensemble lacks
	offered   map[uint16]lineage.Lineage // by the servers that were dialled; at most MaxPeers
	fenced    map[uint16]string          // lineages of servers that were fenced with newer data; at most MaxPeers
}

// asideMark begins the lineage that a server without data offers for what it has set aside.
const asideMark = "old="

// Open reads the directory, before there are other goroutines.
func (s *LineageTracker) Open(d *Dir, peers map[uint16]string, changed func()) {
	s.d, s.peers, s.changed = d, peers, changed
	s.offered, s.fenced = map[uint16]lineage.Lineage{}, map[uint16]string{}
	maps.Copy(s.fenced, d.Local.Fenced)
	if !d.ID.Formed() {
		s.aside = LogsSetAside(d.FS, d.Path) // otherwise WatchSetAside reads them, without delaying the start
		if len(s.aside) == 0 {
			s.stray = d.strayLog()
		}
		return
	}
	s.ensemble, s.ancestors, s.end = d.ID.ClusterID, lineage.Parse(d.Local.Ancestors), endOfWrites(d.Log)
	s.scanned, _ = d.Log.LastIndex()
}

// Tick follows the log. Loop goroutine.
func (s *LineageTracker) Tick() {
	log := s.d.Log
	last, _ := log.LastIndex()
	if last == s.scanned {
		return
	}
	end, found := lastWrite(log, s.scanned)
	s.scanned = last
	if found {
		s.mu.Lock()
		defer s.mu.Unlock()
		end.TimeMs = cmp.Or(end.TimeMs, s.end.TimeMs)
		s.end = end
	}
}

// SetEnsemble names the ensemble of a server that has just got a new log.
func (s *LineageTracker) SetEnsemble(ensemble uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ensemble, s.end, s.scanned = ensemble, lineage.Point{}, 0
}

// Own is the lineage of this server's data; nil before it has an ensemble.
func (s *LineageTracker) Own() lineage.Lineage {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.ensemble == 0 {
		return nil
	}
	return s.ancestors.Then(lineage.Stage{Ensemble: s.ensemble, End: s.end})
}

// WholeEnsemble is Own with all that the ensemble has or will have: Raft sees to that part.
func (s *LineageTracker) WholeEnsemble() lineage.Lineage {
	l := s.Own()
	if l != nil {
		l[len(l)-1].End = lineage.Point{Term: math.MaxUint64, Index: math.MaxUint64, TimeMs: math.MaxInt64}
	}
	return l
}

// SetAside is a directory with data that was set aside, or left in the log directory, before a start without data; "" if
// there is none.
func (s *LineageTracker) SetAside() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.aside) == 0 {
		return s.stray
	}
	return s.aside[0].Dir
}

// Offer is peer.Config.Lineage.
func (s *LineageTracker) Offer() string {
	if own := s.Own(); own != nil {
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

// NoteOffer is peer.Config.Offered.
func (s *LineageTracker) NoteOffer(server uint16, text string) {
	text, isAside := strings.CutPrefix(text, asideMark)
	theirs := lineage.Parse(text)
	s.mu.Lock()
	if _, known := s.offered[server]; known || len(s.offered) < MaxPeers {
		s.offered[server] = theirs
	}
	learned := !isAside && theirs.Last().Ensemble == s.ensemble && len(theirs.Ancestors()) > len(s.ancestors)
	if learned {
		s.ancestors = theirs.Ancestors()
	}
	s.mu.Unlock()
	if learned {
		s.changed()
	}
}

// OfferedBy is what a server has last offered; false if it is of a version that offers nothing.
func (s *LineageTracker) OfferedBy(server uint16) (lineage.Lineage, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l, ok := s.offered[server]
	return l, ok
}

// NoteFenced remembers a server that is being fenced, if it has newer data. It will not be there to say so itself.
func (s *LineageTracker) NoteFenced(server uint16, text string) {
	v := lineage.Compare(s.WholeEnsemble(), lineage.Parse(text))
	if _, listed := s.peers[server]; !listed || v.Relation == lineage.Contained {
		return
	}
	s.mu.Lock()
	changed := s.fenced[server] != text
	s.fenced[server] = text
	s.mu.Unlock()
	if changed {
		s.d.Logger.Warn("a server that was fenced holds "+v.Amount(0)+`; keep its data directory, and run "gopherwood cluster doctor"`, "server", member.Number(server))
		s.changed()
	}
}

// NoteAdmitted forgets what a server had when it was fenced. If it has set that aside, it reports it itself.
func (s *LineageTracker) NoteAdmitted(server uint16) {
	s.mu.Lock()
	_, was := s.fenced[server]
	delete(s.fenced, server)
	s.mu.Unlock()
	if was {
		s.changed()
	}
}

// Stage copies what is to outlast a restart to the directory's local state. Only the directory's owner calls it.
func (s *LineageTracker) Stage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.d.Local.Ancestors, s.d.Local.Fenced = s.ancestors.String(), maps.Clone(s.fenced)
}

// WatchSetAside compares what was set aside with the ensemble, for as long as there is any. A server is stopped while its data
// is set aside, so no more appears.
func (s *LineageTracker) WatchSetAside(ctx context.Context, unread bool) {
	d := s.d
	s.mu.Lock()
	aside := s.aside
	s.mu.Unlock()
	if unread {
		aside = LogsSetAside(d.FS, d.Path)
	}
	for compared := ""; len(aside) > 0; {
		if slices.ContainsFunc(aside, func(a asideLog) bool { return !looksLikeData(d.FS, a.Dir) }) {
			aside, compared = LogsSetAside(d.FS, d.Path), "" // it may have been renamed
		}
		if ours := s.WholeEnsemble(); ours != nil && ours.String() != compared || len(aside) == 0 {
			s.compare(aside, ours)
			compared = ours.String()
		}
		if !concurrent.Sleep(ctx, asidePoll) {
			return
		}
	}
}

func (s *LineageTracker) compare(aside []asideLog, ours lineage.Lineage) {
	var all []LeftBehind
	for _, a := range aside {
		left, v, found := a.Surplus(s.d.FS, ours)
		if found && (v.Relation == lineage.Newer || !a.precedesRejoin(s.d.FS, s.d.Path)) {
			left.ServerID = s.d.Server
			all = append(all, left)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.aside, s.left = aside, all
}

// LeftBehind is replica.Status.LeftBehind.
func (s *LineageTracker) LeftBehind() []LeftBehind {
	ours := s.WholeEnsemble()
	s.mu.Lock()
	defer s.mu.Unlock()
	all := slices.Clone(s.left)
	for _, server := range slices.Sorted(maps.Keys(s.fenced)) {
		if _, listed := s.peers[server]; listed {
			v := lineage.Compare(ours, lineage.Parse(s.fenced[server]))
			all = append(all, LeftBehind{ServerID: server, Amount: v.Amount(0), Unexpected: v.Relation == lineage.Newer && !v.Consent})
		}
	}
	return all
}

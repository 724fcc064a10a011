package masters

import (
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func serveTrash(m *Master, r *wire.Request) error {
	var q wire.TrashRequest
	if err := r.Decode(&q); err != nil {
		return err
	}
	if r.Peer.Role >= wire.RoleAdmin {
		q.UID = 0
	}
	return serveRead(m, r, q.FileSystem, func(v *value) any { return trashPage(v.trash(), &q) })
}

func trashPage(trash namespace.Trash, q *wire.TrashRequest) *wire.TrashPage {
	page, scanned, bytes := &wire.TrashPage{Privileged: q.UID == 0}, 0, 0
	for e := range trash.After(q.After) {
		switch below := namespace.IsWithin(e.Path, q.Path); {
		case !below && (e.Kind != namespace.Dir || !namespace.IsWithin(q.Path, e.Path)):
		case e.Fate != namespace.FateKept && !q.Records:
		case e.Concerns(q.UID):
			page.Entries, bytes = append(page.Entries, e), bytes+len(e.Path)
		case (below || e.Tree) && e.Fate == namespace.FateKept:
			page.Hidden++
		}
		if scanned++; scanned == trashScan || bytes >= wire.MaxCommandBytes {
			page.Next = &e.ID
			break
		}
	}
	return page
}

func (s *State) trashTotals() namespace.TrashTotals {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.trash().Totals()
}

// trashStatus says what the trash has lost, and what it keeps in quarantine.
func (l *leader) trashStatus() wire.TrashStatus {
	f, _ := l.m.state.currentCluster()
	all := l.m.state.trashTotals()
	s := wire.TrashStatus{Early: all.Early, EarlyAtMs: all.EarlyAt}
	if end := l.quarantineEnd(f.Epoch); !end.IsZero() && l.trash.quarantined.Load() {
		s.QuarantineEndMs = end.UnixMilli()
	}
	return s
}

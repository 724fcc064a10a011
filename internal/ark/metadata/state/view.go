package state

import (
	"slices"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/fsck"
	"gopherwood/internal/ark/metadata/namespace"
)

// View is the state at one moment, without its sessions and watermarks. It is read without a lock, because the
// namespace may have to wait for the disk.
type View struct{ value }

// Read returns a view. The caller releases it, and checks Err before it acts on what it has read.
func (s *State) Read() *View {
	s.mu.RLock()
	defer s.mu.RUnlock()
	s.viewing.Lock()
	defer s.viewing.Unlock()
	v := &View{s.value}
	v.names, v.sessions, v.lineage.Marks = s.names.View(), nil, nil
	return v
}

// Release ends the use of a view.
func (v *View) Release() { v.names.Release() }

// Cluster returns the topology.
func (v *View) Cluster() *topology.Cluster { return &v.cluster }

// Names returns the namespace.
func (v *View) Names() *namespace.Tree { return v.names }

// Trash returns the trash.
func (v *View) Trash() namespace.Trash { return v.trash() }

// Contents gives access to the lengths, written ranges and inline data of files.
func (v *View) Contents() namespace.Contents { return v.contentsAt(0) }

// Cluster returns the topology.
func (s *State) Cluster() topology.Cluster {
	f, _ := s.WatchCluster()
	return f
}

// WatchCluster returns the topology, and a channel that is closed when it changes.
func (s *State) WatchCluster() (topology.Cluster, <-chan struct{}) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.cluster, s.changed.After()
}

// Reservations returns the upper bound on the cluster time that leaders have issued, in microseconds, and by how much
// they have extended the leases of storage servers.
func (s *State) Reservations() (until, extraLeaseMs int64) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.reservedUntil, s.extraLeaseMs
}

// Status returns the part of the cluster's status that the state has. Its Removed counts all garbage.
func (s *State) Status() *wire.Status {
	s.mu.RLock()
	defer s.mu.RUnlock()
	trash := s.trash().Totals()
	return &wire.Status{
		Cluster: s.cluster, Sessions: len(s.sessions), InlineBytes: s.contentsAt(0).Inline().Bytes(),
		Inodes:  s.names.Names() - int(trash.Size.Files-trash.Entries), // the entries of its trees have names
		Removed: namespace.GarbageOf(s.names).Len(), SharedBytes: s.contentsAt(0).Shares().Bytes(),
		Trash: trash.Size, TrashStatus: wire.TrashStatus{Early: trash.Early, EarlyAtMs: trash.EarlyAt},
	}
}

// Caches returns the caches that have a name.
func (s *State) Caches() []namespace.QuotaUse {
	v := s.Read()
	defer v.Release()
	return v.caches().All()
}

// TrashTotals sums up the trash.
func (s *State) TrashTotals() namespace.TrashTotals {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.trash().Totals()
}

// Fingerprint changes with everything that a restore needs.
type Fingerprint struct {
	changes, rev uint64
	inodes       int
	trash        int64
}

// Fingerprint returns the present one.
func (s *State) Fingerprint() Fingerprint {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return Fingerprint{s.lineage.Changes, s.cluster.Rev, s.names.Len(), s.trash().Totals().Entries}
}

// CheckView returns what package fsck needs, and when the quarantine of orphans began. The caller releases its Names.
func (s *State) CheckView() (_ fsck.View, orphansSince int64) {
	v := s.Read()
	return fsck.View{
		Topology: v.cluster, Names: v.names, ChunkBytes: s.cfg.ChunkBytes,
		MaxLeadMs: v.lineage.MaxLeadMs, Restores: v.lineage.Restores,
	}, v.lineage.OrphansSince
}

// TrashPage returns a page of the trash.
func (v *View) TrashPage(q *wire.TrashRequest) *wire.TrashPage {
	page, scanned, bytes := &wire.TrashPage{Privileged: q.UID == 0}, 0, 0
	for e := range v.trash().After(q.After) {
		switch below := namespace.IsWithin(e.Path, q.Path); {
		case !below && (e.Kind != namespace.Dir || !namespace.IsWithin(q.Path, e.Path)):
		case e.Fate != namespace.FateKept && !q.Records:
		case e.Concerns(q.UID):
			page.Entries, bytes = append(page.Entries, e), bytes+len(e.Path)
		case (below || e.Tree) && e.Fate == namespace.FateKept:
			page.Hidden++
		}
		scanned++
		if scanned == trashScan || bytes >= wire.MaxCommandBytes {
			page.Next = &e.ID
			break
		}
	}
	return page
}

// Quotas returns the quotas that apply to a directory, the nearest first, or for 0 all.
func (v *View) Quotas(dir namespace.Inode) (all []wire.QuotaInfo) {
	quotas := v.quotas().All
	if dir != 0 {
		quotas = v.quotas().Above(dir)
	}
	for q := range quotas {
		if p, err := v.dirNames().Path(q.Dir, ""); err != namespace.NotFound {
			all = append(all, wire.QuotaInfo{Path: p, Use: q})
		}
	}
	return all
}

// WithinQuotas narrows the cluster's space to the quotas of a directory. The one with the least room gives the total.
func (v *View) WithinQuotas(s wire.Space, dir namespace.Inode) wire.Space {
	bytes := int64(namespace.Unlimited)
	all := slices.Collect(v.quotas().Above(dir))
	for _, q := range all {
		if room := q.Room().Bytes; room < bytes {
			bytes, s.Free = room, min(s.Free, uint64(max(room, 0)))
			s.Total = uint64(min(q.Used.Bytes, q.Limit.Bytes)) + s.Free
		}
		if room := uint64(max(q.Room().Files, 0)); q.Limit.Files != 0 && (s.FreeInodes == nil || room < *s.FreeInodes) {
			s.Inodes, s.FreeInodes = uint64(q.Used.Files), &room
		}
	}
	if len(all) > 0 && bytes == namespace.Unlimited {
		s.Total = uint64(all[0].Used.Bytes) + s.Free
	}
	if len(all) > 0 && s.FreeInodes == nil {
		s.Inodes = uint64(all[0].Used.Files)
	}
	return s
}

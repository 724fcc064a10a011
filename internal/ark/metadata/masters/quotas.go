package masters

import (
	"context"
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

func serveQuotas(m *Master, r *wire.Request) error {
	var q wire.SpaceRequest
	if err := r.Decode(&q); err != nil {
		return err
	}
	return serveRead(m, r, q.FileSystem, func(v *value) any { return v.listQuotas(q.Dir) })
}

// Quotas returns all quotas as this server knows them.
func Quotas(m *Master) []wire.QuotaInfo {
	v := m.state.read()
	defer v.release()
	return v.listQuotas(0)
}

// listQuotas returns the quotas that apply to a directory, the nearest first, or for 0 all.
func (v *value) listQuotas(dir namespace.Inode) (all []wire.QuotaInfo) {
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

// withinQuotas narrows the cluster's space to the quotas of a directory. The one with the least room gives the total.
func (v *value) withinQuotas(s wire.Space, dir namespace.Inode) wire.Space {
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

// runCounter names the directories after an upgrade, and counts new quotas and the trees in the trash.
func runCounter(ctx context.Context, l *leader) {
	for concurrent.Sleep(ctx, sweepEvery) {
		for !l.rolledBack.Load() {
			c := nextCount(l.m.state)
			if c == nil {
				break
			}
			if _, err := l.call(ctx, c); err != nil {
				break
			}
		}
	}
}

// nextCount returns nil if there is no work.
func nextCount(s *State) *wire.Command {
	v := s.read()
	defer v.release()
	if v.dirNames().Pending() {
		return &wire.Command{Op: wire.OpNameDirs}
	}
	for q := range v.quotas().All {
		if a, _ := v.names.Stat(q.Dir); q.Counting && (a.Nlink > 0 || a.ID == namespace.Root) {
			return &wire.Command{Op: wire.OpCount, Inode: q.Dir}
		}
	}
	if dir := v.trash().Uncounted(); dir != 0 {
		return &wire.Command{Op: wire.OpCount, Inode: dir}
	}
	return nil
}

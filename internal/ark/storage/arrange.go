package storage

import (
	"fmt"
	"slices"

	"gopherwood/internal/ark/common/topology"
)

// arrange puts known disks into their places, in whatever order they are given, and new disks into the gaps, starting
// with the gaps whose replicas are missing. A gap without a directory gets a failed disk.
func (r *registration) arrange(f *topology.Cluster) error {
	s := r.s
	var placed [topology.MaxDisks]*disk
	var others []*disk
	if len(s.disks) > len(placed) {
		return topology.ErrDiskCount
	}
	for _, d := range s.disks {
		if d.number == 0 {
			others = append(others, d)
			continue
		}
		switch p := d.Identity().Place; {
		case p < 0 || p >= len(placed):
			return fmt.Errorf("the disk.json in %s has place %d, which is out of range: correct it, or specify an empty directory", d.dir, p)
		case placed[p] != nil:
			return fmt.Errorf("%s and %s are both disk %d of this server: omit the older one, which has the lower disk number in its disk.json", placed[p].dir, d.dir, p)
		default:
			placed[p] = d
		}
	}
	disks, n := f.DisksInUse(), 0
	used := func(place int) bool { return disks[topology.SlotOf(s.cfg.Server, uint8(place))] }
	for _, inUse := range []bool{true, false} {
		for p := range placed {
			if placed[p] == nil && used(p) == inUse && len(others) > 0 {
				if err := r.checkReplacement(others[0], inUse); err != nil {
					return err
				}
				placed[p], others = others[0], others[1:]
			}
			if placed[p] != nil || used(p) {
				n = max(n, p+1)
			}
		}
	}
	if err := r.fillGaps(f, placed[:n], used); err != nil {
		return err
	}
	s.disks = placed[:n]
	return nil
}

// fillGaps substitutes a failed disk for each one without a directory, and assigns all slots.
func (r *registration) fillGaps(f *topology.Cluster, placed []*disk, used func(place int) bool) error {
	s := r.s
	me, _ := f.Server(s.cfg.Server)
	for p := range placed {
		if placed[p] == nil {
			if later := slices.IndexFunc(placed[p:], func(d *disk) bool { return d != nil }); later > 0 && used(p) && me.UsageOf(p) == (topology.Usage{}) {
				return fmt.Errorf("%s is disk %d of this server, and an earlier disk is missing: list the directories of all its disks, an empty one for a lost disk, or run gopherwood ark remove %d:%d first",
					placed[p+later].dir, p+later, s.cfg.Server, p)
			}
			err := fmt.Errorf("disk %d of this server has no --disk: specify its directory, or an empty one", p)
			placed[p] = &disk{s: s, log: s.cfg.Logger}
			placed[p].failed.Store(&err)
		}
		placed[p].slot = topology.SlotOf(s.cfg.Server, uint8(p))
	}
	return nil
}

// checkReplacement refuses a disk that was meant to be added, and would replace the default disk instead.
func (r *registration) checkReplacement(d *disk, replaces bool) error {
	unlisted := r.s.cfg.UnlistedDir
	if !replaces || unlisted == "" || d.Err() != nil {
		return nil
	}
	return fmt.Errorf("%s would replace the disk in %s: give both with --disk, or move that away", d.dir, unlisted)
}

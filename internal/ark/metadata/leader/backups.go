package leader

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/platform/concurrent"
)

// backups copies the metadata to the disks of several storage servers. Those report what they have in their heartbeats,
// so a new leader continues where the last one has stopped.
type backups struct {
	*registry

	covered state.Fingerprint // of the last complete backup
	took    time.Duration
	refused map[uint16]bool // the servers whose last attempt has failed

	mu       sync.Mutex        // guards the following fields
	source   wire.StoredBackup // the position of the metadata from which this leader has begun an epoch
	unused   wire.StoredBackup // the newest that was reported with later changes than that
	unusedOn uint16

	attempted time.Time
	interval  time.Duration
	current   time.Time // when the state was last known to be in a backup
	failures  int       // in a row
	err       error
}

func (b *backups) run(ctx context.Context) {
	for concurrent.Sleep(ctx, backupCheck) {
		f := b.state.Cluster()
		if len(f.Tables) == 0 || b.rolledBack.Load() {
			continue
		}
		if holders := b.holders(&f); len(holders) > 0 && b.isDue(&f, holders) {
			b.take(ctx, &f, holders)
		}
	}
}

func (b *backups) isDue(f *topology.Cluster, holders []uint16) bool {
	checked := time.Now()
	newest, have := b.newest()
	unchanged := b.state.Fingerprint() == b.covered && len(have) > 0
	b.mu.Lock()
	defer b.mu.Unlock()
	if unchanged {
		b.current = checked
	}
	if b.attempted.IsZero() {
		return newest.Epoch != f.Epoch || b.ageOf(newest) >= backupEvery
	}
	spread := !slices.ContainsFunc(holders, func(id uint16) bool { return !slices.Contains(have, id) })
	since := time.Since(b.attempted)
	return since >= b.interval && (!unchanged || !spread || since >= backupRefresh)
}

// ageOf returns the age of a backup by its own time, and a long one if there is none or that time is in the future.
func (b *backups) ageOf(one wire.StoredBackup) time.Duration {
	clock := b.state.Clock()
	return max(0, clock.Now().Sub(clock.Credible(time.UnixMilli(one.TimeMs))))
}

// newest returns the newest backup of any running server, and the servers that have it.
func (b *backups) newest() (newest wire.StoredBackup, servers []uint16) {
	b.registry.mu.Lock()
	defer b.registry.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(b.registry.seen)) {
		switch s := b.registry.seen[id]; {
		case !s.up() || s.Backup.Index == 0:
		case s.Backup.Compare(newest) > 0:
			newest, servers = s.Backup, []uint16{id}
		case s.Backup.Compare(newest) == 0:
			servers = append(servers, id)
		}
	}
	return newest, servers
}

// noteRestored records the position of the metadata from which an epoch has begun.
func (b *backups) noteRestored(source wire.StoredBackup) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.source = source
}

// noteReported finds a backup that a recovery has overlooked.
func (b *backups) noteReported(server uint16, one wire.StoredBackup) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.source.Index == 0 || one.Epoch != b.source.Epoch || one.Index <= max(b.source.Index, b.unused.Index) {
		return
	}
	b.unused, b.unusedOn = one, server
	b.log.Warn("a server has a newer backup than the metadata that was restored; see gopherwood ark status",
		"server", server, "backup_time", time.UnixMilli(one.TimeMs).UTC())
}

// holders returns the servers that get the next backup.
func (b *backups) holders(f *topology.Cluster) []uint16 {
	members := b.cfg.Voters()
	var metadata, storage []backupHolder
	b.registry.mu.Lock()
	defer b.registry.mu.Unlock()
	for _, s := range f.Servers {
		seen, usable := b.registry.seen[s.ID], false
		for i := 0; seen.up() && i < len(seen.Disks); i++ {
			usable = usable || (seen.Disks[i].Bad == "" && s.UsageOf(i).Mode == topology.Active)
		}
		switch {
		case !usable:
		case slices.Contains(members, s.ID):
			metadata = append(metadata, backupHolder{s.ID, seen.Rack, b.refused[s.ID], seen.Backup})
		default:
			storage = append(storage, backupHolder{s.ID, seen.Rack, b.refused[s.ID], seen.Backup})
		}
	}
	return append(spreadOverRacks(storage), spreadOverRacks(metadata)...)
}

// backupHolder is a server that could get a backup.
type backupHolder struct {
	id      uint16
	rack    string
	refused bool
	has     wire.StoredBackup
}

// spreadOverRacks returns up to backupHolders servers, in as many racks as possible. It keeps those that have the
// newest backups, unless they have refused one.
func spreadOverRacks(all []backupHolder) (chosen []uint16) {
	racks := make(map[string]bool)
	for len(all) > 0 && len(chosen) < backupHolders {
		flaws := func(h backupHolder) (n int) {
			if h.refused {
				n += 2
			}
			if h.rack != "" && racks[h.rack] {
				n++
			}
			return n
		}
		best := slices.MinFunc(all, func(a, b backupHolder) int {
			return cmp.Or(cmp.Compare(flaws(a), flaws(b)), b.has.Compare(a.has), cmp.Compare(a.id, b.id))
		})
		chosen, racks[best.rack] = append(chosen, best.id), true
		all = slices.DeleteFunc(all, func(h backupHolder) bool { return h.id == best.id })
	}
	return chosen
}

// take makes a backup, and sends it to the holders.
func (b *backups) take(ctx context.Context, f *topology.Cluster, holders []uint16) {
	began, fingerprint, yielded := time.Now(), b.state.Fingerprint(), b.state.Yielded()
	up := &upload{
		ctx: ctx, storage: b.cfg.Storage, holders: holders, errs: make([]error, len(holders)),
		piece: wire.BackupPiece{FileSystem: f.ID, Epoch: f.Epoch, Transfer: rand.Uint64()},
	}
	err := b.checkSpace()
	if err == nil {
		_, err = b.cfg.Replica.Backup(ctx, up)
	}
	if err == nil {
		err = up.finish()
	}
	if ctx.Err() != nil {
		return
	}
	stored := 0
	for i, id := range holders {
		b.refused[id] = up.errs[i] != nil
		if err == nil && up.errs[i] == nil {
			stored++
		}
	}
	took := time.Since(began) - up.waited - (b.state.Yielded() - yielded)
	b.mu.Lock()
	defer b.mu.Unlock()
	// The shorter of the last two counts, so that one stall does not delay the next backup for hours.
	b.attempted, b.interval, b.took = began, max(backupEvery, backupRest*min(took, cmp.Or(b.took, took))), took
	if stored > 0 {
		b.covered, b.current = fingerprint, began
	}
	if stored >= min(2, len(holders)) {
		b.failures, b.err = 0, nil
		return
	}
	b.failures, b.err = b.failures+1, cmp.Or(err, cmp.Or(up.errs...))
	if b.failures == backupTries {
		b.log.Warn("metadata backups are failing; see gopherwood ark status", "servers_with_a_copy", stored,
			"err", b.err)
	}
}

// checkSpace keeps the temporary file of a backup from filling the disk of the Raft log.
func (b *backups) checkSpace() error {
	if free, err := b.cfg.FS.Free(b.cfg.Dir); err == nil && free < b.state.DatabaseBytes()+MetadataReserveBytes/2 {
		return fmt.Errorf("the disk of %s on server %d has no room for a temporary copy", b.cfg.Dir,
			b.cfg.Replica.ServerID())
	}
	return nil
}

func (b *backups) status() (s wire.BackupStatus) {
	f := b.state.Cluster()
	if len(f.Tables) == 0 {
		return s
	}
	s.Newest, s.Servers = b.newest()
	b.mu.Lock()
	defer b.mu.Unlock()
	s.Unused, s.UnusedOn = b.unused, b.unusedOn
	age := b.ageOf(s.Newest)
	switch {
	case len(s.Servers) == 0:
		age = time.Since(b.began)
	case !b.current.IsZero():
		age = min(age, time.Since(b.current))
	}
	limit := max(backupOverdue, 3*b.interval)
	s.AgeMs = age.Milliseconds()
	switch {
	case b.failures >= backupTries:
		s.Problem = b.err.Error()
	case age > limit && time.Since(b.began) > limit:
		s.Problem = cmp.Or(b.err, errors.New("no backup has been completed")).Error()
	}
	return s
}

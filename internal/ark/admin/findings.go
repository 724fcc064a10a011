package admin

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/masters"
)

// The levels of findings.
const (
	Error   = "error" // data are at risk, unavailable or lost
	Warning = "warning"
)

// Finding is something that is wrong. Its texts are safe for a terminal.
type Finding struct {
	Level string `json:"level"`
	What  string `json:"what"`
	Do    string `json:"do"` // the remedy
}

type findings []Finding

func (f *findings) add(when bool, level, do, what string, args ...any) {
	if when {
		*f = append(*f, Finding{level, fmt.Sprintf(what, args...), do})
	}
}

// Examine says what is wrong with a cluster, errors first.
func Examine(s *ark.Status) []Finding {
	f, c, checked := findings{}, s.Chains, s.LastCheck
	f.add(s.Waits != "", Error, "start the remaining servers", "no data can be stored yet: %q", s.Waits)
	f.add(checked.DamagedFiles > 0, Error, "gopherwood ark fsck lists them", "%d files have missing or corrupt data", checked.DamagedFiles)
	f.add(c.Waiting > 0, Error, "start their servers with their original disks; if that is impossible or does not help, see gopherwood ark promote",
		"%d of %d chains are unavailable", c.Waiting, c.All)
	f.add(c.ReadOnly > 0, Error, "start the missing servers, with empty disks if necessary", "%d of %d chains have one replica left, and are read-only", c.ReadOnly, c.All)
	f.add(c.Fewer > c.ReadOnly, Error, "start missing servers, replace failed disks, and stop no other server until the resync has ended",
		"%d of %d chains have fewer than %d intact replicas", c.Fewer, c.All, c.Copies)
	for _, one := range s.Servers {
		f.server(one, c.All > 0)
	}
	f.add(checked.OrphanedChunks > 0, Warning, "gopherwood ark fsck --salvage keeps them, and --delete-orphans frees their space now",
		"%d orphaned chunks will be deleted after %s", checked.OrphanedChunks, checked.OrphansExpire.Format(time.RFC3339))
	f.add(len(s.UpgradeWaits) > 0, Warning, "start them with this version; until then stale disks and missing data are only partly detected",
		"the upgrade is waiting for servers %v", s.UpgradeWaits)
	slices.SortStableFunc(f, func(a, b Finding) int { return cmp.Compare(a.Level, b.Level) })
	return f
}

// Down says whether a server's heartbeats have stopped.
func Down(agoMs int64) bool { return agoMs < 0 || agoMs > masters.SilentAfter.Milliseconds() }

func (f *findings) server(s ark.ServerStatus, bootstrapped bool) {
	if Down(s.AgoMs) {
		level := Error
		if s.Serving+s.Behind == 0 {
			level = Warning
		}
		f.add(true, level, "start it; if its disks are lost, with empty directories and the same --id", "server %d at %q is down", s.ID, s.Addr)
		return
	}
	for _, name := range s.DeletedFiles {
		f.add(true, Error, "do not stop any server yet: take a metadata backup, and copy out data that has no other replica; then restart the affected servers one at a time, with the affected directory set aside, and wait for each one's /readyz",
			"server %d has lost %q while running, so data stored there will not survive a restart", s.ID, name)
	}
	for i, d := range s.Disks {
		disk := fmt.Sprintf("disk %d of server %d", i, s.ID)
		f.add(d.Bad != "", Error, "repair it, or replace it with an empty one, and restart the server", "%s has failed: %q", disk, d.Bad)
		f.add(d.Full, Error, "remove files; their space is free after 30 seconds", "%s is full", disk)
		f.add(d.CorruptChunks > 0, Error, "they are repaired when an intact replica is reachable; gopherwood ark fsck lists the files", "%s has %d corrupt chunks", disk, d.CorruptChunks)
		f.add(d.Warning != "", Warning, "it is refilled from the other replicas, if there are any; if the right disk is just not mounted, mount it and restart the server", "%s lost its data: %q", disk, d.Warning)
		f.add(d.QuarantinedBytes > 0, Warning, "gopherwood ark fsck lists the files that need them, and those that have lost their names; --salvage recovers both", "%s keeps %d bytes in quarantine that a resync displaced", disk, d.QuarantinedBytes)
		f.add(bootstrapped && d.Serving+d.Behind == 0, Warning, "only disks present at bootstrap store data, and only as many per server as enough other servers have", "%s is unused", disk)
	}
}

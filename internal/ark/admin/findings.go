package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/leader"
	"gopherwood/internal/platform/certs"
)

// The levels of findings.
const (
	Error   = "error" // data are at risk, unavailable or lost
	Warning = "warning"
)

// Finding is a problem and its remedy. Its texts are safe for a terminal.
type Finding struct {
	Level string `json:"level"`
	Kind  string `json:"kind,omitempty"` // names the problem for programs and alerts
	What  string `json:"what"`
	Do    string `json:"do"` // the remedy
}

type findings []Finding

func (f *findings) add(when bool, kind, level, do, what string, args ...any) {
	if when {
		*f = append(*f, Finding{level, kind, fmt.Sprintf(what, args...), do})
	}
}

// Examine returns a cluster's problems, errors first. Planned data movement is never an error.
func Examine(s *ark.Status) []Finding {
	f, c, checked := findings{}, s.Chains, s.LastCheck
	f.bootstrap(s)
	f.add(checked.DamagedFiles > 0, "damaged_files", Error, "gopherwood ark fsck lists them",
		"%d files have missing or corrupt data", checked.DamagedFiles)
	f.add(checked.OverwrittenFiles > 0, "overwritten_files", Error,
		"gopherwood ark fsck lists them; replace or remove them and run it again, or add --accept-overwritten",
		"%d files were changed after the restored backup of the metadata", checked.OverwrittenFiles)
	f.add(s.AwaitsCheck, "overwritten_files", Error, "wait for the check in the background, or run gopherwood ark fsck",
		"the restored metadata has not been compared with all chains yet")
	f.add(c.Waiting > 0, "unavailable", Error, "start their servers with their original disks; if that is impossible "+
		"or does not help, see gopherwood ark promote",
		"%d of %d chains are unavailable", c.Waiting, c.All)
	f.add(c.ReadOnly > 0, "read_only", Error, "start the missing servers, with empty disks if necessary",
		"%d of %d chains have one replica left, and are read-only", c.ReadOnly, c.All)
	if slices.ContainsFunc(s.Servers, func(one ark.ServerStatus) bool { return one.Behind > 0 }) {
		f.add(c.Fewer > c.ReadOnly, "degraded", Error,
			"start missing servers, replace failed disks, and stop no other server until the resync has ended",
			"%d of %d chains have fewer than %d intact replicas", c.Fewer, c.All, c.Copies)
	} else { // no replica is missing that was ever complete
		f.add(c.Fewer > c.ReadOnly, "degraded", Warning, "gopherwood ark rebalance --wait returns when they have",
			"%d of %d chains have not reached the replication factor of %d yet", c.Fewer, c.All, c.Copies)
	}
	f.add(c.InOneRack > 0, "one_rack", Warning, "add servers in other racks, or correct their --rack",
		"%d of %d chains have all their replicas in one rack", c.InOneRack, c.All)
	f.faults(s)
	f.metadata(s)
	for _, one := range s.Servers {
		f.server(s, one)
	}
	f.clientCertificates(s)
	f.add(s.MetadataFull, "metadata_full", Error,
		"remove files and empty the trash, or make room beside their --data-dir",
		"the disks of the metadata servers are full, so no files can be created")
	f.backups(s)
	f.add(!s.TrashQuarantineEnd.IsZero(), "trash", Warning,
		"it may have files that were in use again: gopherwood ark trash restore brings them back, and trash empty "+
			"frees their space",
		"the trash of the restored metadata is in quarantine until %s", s.TrashQuarantineEnd.Format(time.RFC3339))
	f.blocked(s)
	f = append(f, Suspensions(s.Settings)...)
	f.add(checked.OrphanedChunks > 0, "orphans", Warning,
		"gopherwood ark fsck --salvage keeps them, and --delete-orphans frees their space now",
		"%d orphaned chunks will be deleted after %s", checked.OrphanedChunks, checked.OrphansExpire.Format(time.RFC3339))
	f.upgrade(s)
	slices.SortStableFunc(f, func(a, b Finding) int { return cmp.Compare(a.Level, b.Level) })
	return f
}

// Down reports whether a server's heartbeats have stopped.
func Down(agoMs int64) bool { return agoMs < 0 || agoMs > leader.SilentAfter.Milliseconds() }

// Retired reports whether a disk has been emptied on request, so that nothing depends on it.
func Retired(d ark.DiskStatus) bool { return d.Mode == Drained || d.Mode == Removed }

// Unused reports whether a disk is in service, and neither has nor is getting a replica.
func Unused(s *ark.Status, d ark.DiskStatus) bool {
	return s.Chains.All > 0 && d.Mode == Active && d.Serving+d.Behind+d.Incoming == 0
}

func (f *findings) bootstrap(s *ark.Status) {
	f.add(len(s.Strangers) > 0, "foreign_servers", Error,
		"if the metadata servers have lost their data, stop them and see gopherwood ark recover; otherwise stop "+
			"those servers",
		"servers %v have the disks of another file system", s.Strangers)
	f.add(s.Waits != "" && len(s.Strangers) == 0, "not_bootstrapped", Error, "start the remaining servers with this version",
		"no data can be stored yet: %q",
		s.Waits)
}

func (f *findings) backups(s *ark.Status) {
	state := "there is no backup of the metadata"
	if !s.Backup.Time.IsZero() {
		state = fmt.Sprintf("the last backup of the metadata is %s old, on servers %v", Roughly(s.Backup.AgeMs),
			s.Backup.Servers)
	}
	f.add(s.Backup.Problem != "", "backup", Warning,
		"correct that; until then, take backups with gopherwood cluster backup",
		"%s: %q", state, s.Backup.Problem)
	f.add(s.Backup.UnusedOn != 0, "unused_backup", Warning,
		"to use it instead, and lose the changes since the recovery, stop the metadata servers, move their master "+
			"directories aside, and run gopherwood cluster restore with that file",
		"server %d has a backup of %s, with changes that the restored metadata lacks",
		s.Backup.UnusedOn, s.Backup.UnusedTime.UTC().Format(time.RFC3339))
}

// upgrade is silent during a bootstrap or a restore, whose own finding names the servers that it waits for.
func (f *findings) upgrade(s *ark.Status) {
	if s.Chains.All > 0 && s.FeatureLevel < int(topology.MinLevel) && s.Waits == "" {
		f.add(true, "upgrade", Error, topology.OldServersRemedy, "the cluster has servers older than 0.5.0")
		return
	}
	f.add(len(s.UpgradeWaits) > 0 && s.Waits == "", "upgrade", Warning,
		"back up the metadata and start them with this version, after which there is no downgrade; until then "+
			"this version's new features are unavailable",
		"the upgrade is waiting for servers %v", s.UpgradeWaits)
}

func (f *findings) certificate(whose string, p ark.CertificateProblem) {
	level, text := Warning, strconv.Quote(p.Text)
	if p.Fatal {
		level = Error
	}
	kind, remedy := "certificate", certs.Remedy
	if strings.HasPrefix(p.Text, wire.RefusedReload) {
		kind, remedy = "reload_refused", "correct the files; the server tries them again every few seconds"
	} else if isUnusable(p) {
		remedy = "replace its certificate file: see gopherwood ark certs, and gopherwood ark deny"
	}
	f.add(true, kind, level, remedy, "%s: %s", whose, text[1:len(text)-1])
}

func isUnusable(p ark.CertificateProblem) bool { return strings.HasPrefix(p.Text, wire.Unusable) }

func (f *findings) server(all *ark.Status, s ark.ServerStatus) {
	for _, p := range s.CertificateProblems {
		f.certificate(fmt.Sprint("server ", s.ID), p)
	}
	if Down(s.AgoMs) {
		f.downServer(all, s)
		return
	}
	for _, name := range s.DeletedFiles {
		f.add(true, "files_deleted", Error, "do not stop any server yet: stop the jobs, take a metadata backup at "+
			"once, and copy out data that has no other replica; then restart the affected servers one at a time, "+
			"with the affected directory set aside, and wait for each one's /readyz; if half or more of the "+
			"metadata servers have lost their whole master directory, restore that backup instead",
			"server %d has lost %q while running, so data stored there will not survive a restart", s.ID, name)
	}
	for i, d := range s.Disks {
		if d.Mode != Removed {
			f.disk(all, ark.Target{Server: s.ID, Disk: i}, d)
		}
	}
}

func (f *findings) downServer(all *ark.Status, s ark.ServerStatus) {
	start := "start it; if its disks are lost, with empty directories and the same --id"
	down := fmt.Sprintf("server %d at %q is down", s.ID, s.Addr)
	if s.Addr == "" {
		down = fmt.Sprintf("server %d has not started since the metadata servers moved", s.ID)
	}
	if s.Running {
		down = fmt.Sprintf("server %d at %q is running, but its heartbeats do not reach the leader, server %d", s.ID,
			s.Addr, all.Leader)
		start = "check the firewall and the routes from it to the main port of the metadata servers, and its log"
	}
	if slices.ContainsFunc(s.CertificateProblems, isUnusable) {
		start = "replace its certificate file, and start it if it has stopped"
	}
	switch {
	case s.Serving+s.Behind > 0:
		f.add(true, "server_down", Error, start, "%s%s", down, healing(all, s.Disks...))
	case all.Chains.All == 0:
		f.add(true, "server_down", Warning, start, "%s", down)
	case !slices.ContainsFunc(s.Disks, func(d ark.DiskStatus) bool { return d.Mode != Removed }):
		f.add(true, "server_down", Error,
			fmt.Sprintf("start it, or take it out of the Raft group with gopherwood cluster remove %d", s.ID),
			"%s; its disks are removed, but it is still a metadata server", down)
	case slices.ContainsFunc(all.MetadataServers, func(m ark.MetadataServer) bool { return m.ID == s.ID }):
		f.add(true, "server_down", Error, start, "%s; it has no replicas, but it is a metadata server", down)
	default:
		f.add(true, "server_down", Warning, fmt.Sprintf("start it, or run gopherwood ark remove %d if it will not "+
			"return", s.ID), "%s; it has no replicas", down)
	}
}

func (f *findings) disk(all *ark.Status, t ark.Target, d ark.DiskStatus) {
	disk := fmt.Sprintf("disk %d of server %d", t.Disk, t.Server)
	replace := "repair it, or replace it with an empty one, and restart the server"
	failed := "disk_failed"
	if d.Unreachable {
		failed, replace = "unreachable", "check the server's --address and --listen, and the firewall"
	} else if strings.Contains(d.Bad, syscall.ENOSPC.Error()) {
		replace = "free some space there, and restart the server"
	}
	level := Error
	switch excluded := func(o ark.Fault) bool { return o.Excluded && o.Server == t.Server }; {
	case d.Unreachable && slices.ContainsFunc(all.Faults, excluded): // the fault has a finding of its own
	case all.Chains.All > 0 && d.Serving+d.Behind == 0:
		level = Warning
		f.add(d.Bad != "", failed, level, replace+"; or run gopherwood ark remove "+t.String(),
			"%s has failed: %q; it has no replicas", disk, d.Bad)
	default:
		f.add(d.Bad != "", failed, level, replace, "%s has failed: %q%s", disk, d.Bad, healing(all, d))
	}
	if Retired(d) {
		return
	}
	f.add(d.Full, "disk_full", level,
		"add a server or a disk, remove files, or move its replicas away with gopherwood ark drain", "%s is full", disk)
	f.add(d.CorruptChunks > 0, "corrupt_chunks", Error, "they are repaired when an intact replica is reachable; "+
		"gopherwood ark fsck lists the files", "%s has %d corrupt chunks", disk, d.CorruptChunks)
	f.add(d.Warning != "", "disk_refilling", Warning, "it is refilled from the other replicas, if there are any; if "+
		"the right disk is just not mounted, mount it and restart the server", "%s lost its data: %q", disk, d.Warning)
	f.add(d.QuarantinedBytes > 0, "orphans", Warning, "gopherwood ark fsck lists the files that need them, and those "+
		"that have lost their names; --salvage recovers both", "%s keeps %d bytes in quarantine that a resync "+
		"displaced", disk, d.QuarantinedBytes)
	f.add(Unused(all, d) && d.Bad == "" && !d.Full && all.Movement.Settled && len(Suspensions(all.Settings)) == 0,
		"disk_unused", Warning,
		"disks get replicas in proportion to their capacity; check that the right file system is mounted, and has free space", "%s is unused", disk)
}

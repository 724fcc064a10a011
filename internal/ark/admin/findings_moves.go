package admin

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/wire"
)

// The values of ark.DiskStatus.Mode.
const (
	Active   = "active"
	Draining = "draining"
	Drained  = "drained"
	Removing = "removing"
	Removed  = "removed"
)

// blockedCauses explains each cause of blocked moves.
var blockedCauses = map[string]struct{ why, do string }{
	wire.CauseServers: {"no running server can take another replica",
		"start the servers that are down, add one, or return one to service with gopherwood ark drain --cancel"},
	wire.CauseSpace: {"the other disks have too little space",
		"add a server or a disk, or remove files"},
	wire.CauseUnavailable: {"there is no replica to copy from", "start their servers with their original disks, or see gopherwood ark promote"},
	wire.CauseMaintenance: {"the cluster is in maintenance mode", "start the servers that are down, or run gopherwood ark maintenance off"},
	wire.CauseOutage:      {"self-healing is suspended during a mass outage", "check power and network, and start the servers; if they will not return, run gopherwood ark remove on them"},
	wire.CauseQuarantine:  {"the old replica has quarantined chunks", "gopherwood ark fsck --salvage recovers what files need, and --delete-orphans then deletes the rest"},
	wire.CauseCorrupt:     {"another replica has corrupt chunks", "gopherwood ark fsck repairs them, or lists the files to upload again or remove"},
	wire.CauseDegraded:    {"another replica is down or behind", "start the servers that are down, and let them resync"},
}

// Obstacles returns the findings that keep data movement from finishing.
func Obstacles(s *ark.Status) []Finding {
	f := findings{}
	f.bootstrap(s)
	f.blocked(s)
	f.gracePeriod(s)
	f.upgrade(s)
	return f
}

// Suspensions returns the findings of [Examine] about moves that the operator has suspended.
func Suspensions(s ark.Settings) []Finding {
	f := findings{}
	f.add(!s.MaintenanceUntil.IsZero(), "moves_suspended", Warning, "gopherwood ark maintenance off ends it now",
		"maintenance mode suspends self-healing and rebalancing until %s", s.MaintenanceUntil.Format(time.RFC3339))
	f.add(s.RebalancingPaused, "moves_suspended", Warning, "gopherwood ark rebalance --resume resumes it",
		"rebalancing is paused, so new disks do not get their share")
	return f
}

func (f *findings) blocked(s *ark.Status) {
	for _, b := range s.Movement.Blocked {
		cause, known := blockedCauses[b.Cause]
		if !known {
			cause.why, cause.do = fmt.Sprintf("%q", b.Cause), "run this command with the version of the metadata leader"
		}
		f.add(b.Chains > 0, "moves_blocked", Warning, cause.do, "moves of %d chains are blocked: %s", b.Chains,
			cause.why)
	}
}

func (f *findings) gracePeriod(s *ark.Status) {
	var down []ark.DiskStatus
	for _, one := range s.Servers {
		for _, d := range one.Disks {
			if (d.HealInMs > 0 || d.Unreachable && !d.Lost) && d.Mode == Active && (Down(one.AgoMs) || d.Bad != "") {
				down = append(down, d)
			}
		}
	}
	f.add(len(down) > 0, "server_down", Warning, "gopherwood ark status lists them; start their servers, or run "+
		"gopherwood ark remove on those that will not return",
		"%d disks are down%s", len(down), healing(s, down...))
}

// healing returns a clause about what happens to the replicas of disks that are down; empty if that is unknown.
func healing(s *ark.Status, disks ...ark.DiskStatus) string {
	var lost, draining bool
	var inMs int64
	for _, d := range disks {
		if d.Serving+d.Behind > 0 {
			lost, draining, inMs = lost || d.Lost, draining || d.Mode != Active, max(inMs, d.HealInMs)
		}
	}
	switch {
	case !lost && !draining && inMs == 0:
		return ""
	case !CanHeal(s):
		return "; too few servers are left for self-healing"
	case draining:
		return "; it is being drained"
	case !s.Settings.MaintenanceUntil.IsZero():
		return "; self-healing waits for the end of the maintenance"
	case inMs > 0:
		return "; self-healing starts in " + Roughly(inMs)
	}
	return "; it counts as lost, and its replicas are to be recreated elsewhere"
}

// CanHeal reports whether enough servers are in service to hold every replica of a chain.
func CanHeal(s *ark.Status) bool {
	n := 0
	for _, one := range s.Servers {
		if !Down(one.AgoMs) && slices.ContainsFunc(one.Disks, func(d ark.DiskStatus) bool { return d.Mode == Active && d.Bad == "" }) {
			n++
		}
	}
	return n >= s.Chains.Copies
}

// Roughly formats milliseconds in at most two units, and as no less than a second.
func Roughly(ms int64) string {
	d := max(time.Duration(ms)*time.Millisecond, time.Second).Round(time.Second)
	if d >= time.Hour {
		d = d.Round(time.Minute)
	}
	return Compact(d)
}

// Compact formats a duration as a flag takes it, without trailing zero units: 5m, not 5m0s.
func Compact(d time.Duration) string {
	return strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(d.String())
}

package admin

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"gopherwood/ark"
	"gopherwood/internal/ark/common/detector"
)

// faultRemedies has the kind of finding and the remedy for each kind of fault.
var faultRemedies = map[string]struct{ kind, do string }{
	"unreachable": {"unreachable",
		"check the firewall and the routes to its main port, and its --address and --listen"},
	"isolated": {"unreachable",
		"check the firewall, the routes and the MTU between it and the other servers' main ports"},
	"stalled": {"unreachable", "check its disks and its log, and whether large packets reach it"},
	"slow_link": {"slow_server",
		"check its network link and its load, or move its replicas away with gopherwood ark drain"},
	"slow_raft": {"slow_server", "check the network path to the port after its main one"},
	"slow_disk": {"slow_disk", "check the drive, or move its replicas away with gopherwood ark drain"},
}

// faults adds what the failure detector has found.
func (f *findings) faults(s *ark.Status) {
	for _, one := range s.Faults {
		remedy, known := faultRemedies[one.Kind]
		if !known {
			remedy.kind, remedy.do = "slow_server", "run this command with the version of the metadata leader"
		}
		level, effect := Warning, ""
		switch broken := remedy.kind == "unreachable"; {
		case one.Excluded && !one.Avoided:
			level, effect = Error, "; it is excluded from the chains that they share"
		case one.Excluded:
			level, effect = Error, "; it is excluded from its chains"+healing(s, disksOf(s, one)...)
		case broken && one.Avoided && hasReplicas(s, one):
			level, effect = Error, "; it is not excluded, because other servers have faults too"
		case broken && len(one.Servers) == 0:
			remedy.kind = "client_unreachable"
			remedy.do = "check the firewall and the routes between those hosts and the server's main port"
		case one.Avoided:
			effect = "; new files avoid it if other chains are available"
		}
		if one.Blocking {
			level, effect = Error, effect+"; writes are waiting for it"
		}
		if slow := slowDiskOf(s, one); one.Kind == "stalled" && slow != "" {
			effect, remedy.do = ", because "+slow+effect, faultRemedies["slow_disk"].do
		}
		f.add(true, remedy.kind, level, remedy.do, "%s%s", one.Text, effect)
	}
	f.slowDisks(s)
}

func disksOf(s *ark.Status, f ark.Fault) (disks []ark.DiskStatus) {
	for _, one := range s.Servers {
		for i, d := range one.Disks {
			if one.ID == f.Server && (f.Disk == ark.AllDisks || f.Disk == i) {
				disks = append(disks, d)
			}
		}
	}
	return disks
}

func hasReplicas(s *ark.Status, f ark.Fault) bool {
	return slices.ContainsFunc(disksOf(s, f), func(d ark.DiskStatus) bool { return d.Serving+d.Behind > 0 })
}

// slowDiskOf returns a clause if a fault's disk is slow, which may explain it.
func slowDiskOf(s *ark.Status, f ark.Fault) string {
	for _, d := range disksOf(s, f) {
		if d.SyncMs >= slowDiskMs {
			return fmt.Sprintf("its disk is slow, with %d ms for a sync", d.SyncMs)
		}
	}
	return ""
}

// slowDisks warns if most disks are slow, so that none stands out.
func (f *findings) slowDisks(s *ark.Status) {
	var all []int64
	for _, one := range s.Servers {
		for _, d := range one.Disks {
			if !Down(one.AgoMs) && d.Bad == "" && d.Serving > 0 {
				all = append(all, d.SyncMs)
			}
		}
	}
	usual := detector.Median(all)
	f.add(usual >= slowDiskMs, "slow_disk", Warning, "check the load of the disks, and the storage beneath them",
		"most disks are slow: a sync takes %d ms", usual)
}

// metadata adds the problems of the Raft group and of its disks.
func (f *findings) metadata(s *ark.Status) {
	following := 0
	for _, m := range s.MetadataServers {
		if !m.Silent && !m.Behind {
			following++
		}
	}
	for _, m := range s.MetadataServers {
		i := slices.IndexFunc(s.Servers, func(o ark.ServerStatus) bool { return o.ID == m.ID })
		if i >= 0 && Down(s.Servers[i].AgoMs) && !s.Servers[i].Running {
			continue // that has a finding
		}
		const left = "metadata server %d %s, so only %d of %d have the metadata and the small files"
		f.add(m.Silent, "metadata_server", Error,
			"stop no other metadata server; check that it runs, and the firewall for its Raft port, which follows "+
				"its main port",
			left, m.ID, "does not respond on its Raft port", following, len(s.MetadataServers))
		f.add(m.Behind && !m.Silent, "metadata_server", Error,
			"stop no other metadata server; check the disk of its --data-dir, its Raft port and its log",
			left, m.ID, "has fallen behind", following, len(s.MetadataServers))
		f.add(m.DiskMs >= slowDiskMs && !m.Silent, "slow_disk", Warning,
			"check the drive and the load of its --data-dir",
			"the metadata disk of server %d is slow: a recent sync took %d ms", m.ID, m.DiskMs)
		f.add(i >= 0 && s.Servers[i].MetadataLow && !s.MetadataFull, "metadata_disk_low", Warning,
			"make room beside its --data-dir; no files can be created once half of the metadata servers are that full",
			"the metadata disk of server %d is nearly full", m.ID)
	}
	voters := len(s.MetadataServers)
	f.add(s.InlineBytes > 0 && voters > 0 && voters < s.Chains.Copies, "small_files", Warning,
		"run gopherwood ark rebalance --small-files, and empty the trash; or add metadata servers",
		"small files with %d bytes have only %d replicas, on the metadata servers", s.InlineBytes, voters)
}

// clientCertificates only warns: an expired certificate keeps its own client from connecting, and nobody else.
func (f *findings) clientCertificates(s *ark.Status) {
	for _, host := range slices.Sorted(maps.Keys(s.ClientCertificates)) {
		text := strconv.Quote(s.ClientCertificates[host].Text)
		f.add(true, "client_certificate", Warning, "renew it; the client reloads the file by itself",
			"the client at %q: %s", host, text[1:len(text)-1])
	}
}

package ark

import (
	"cmp"
	"context"
	"time"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// Status reports cluster health.
type Status struct {
	Leader  uint16         `json:"leader"`          // server ID of the metadata leader
	Waits   string         `json:"waits,omitempty"` // why the cluster cannot store data yet
	Servers []ServerStatus `json:"servers"`
	Chains  ChainStatus    `json:"chains"`
	Files   int            `json:"files"`   // including directories
	Clients int            `json:"clients"` // clients with a session
	Removed int            `json:"removed"` // removed files and directories whose space is not yet reclaimed

	Deferred     int          `json:"deferred"`                    // removed files whose space cannot be reclaimed until a chain is writable
	FeatureLevel int          `json:"feature_level"`               // in use; it rises when all servers support a higher one
	UpgradeWaits []uint16     `json:"upgrade_waits_for,omitempty"` // servers that are down or run an earlier version
	Epoch        uint64       `json:"epoch,omitempty"`             // increases with every restore of the metadata
	LastCheck    CheckSummary `json:"last_check,omitzero"`         // by [Client.Check] or in the background
	// AwaitsCheck means that the metadata was restored, and no check has compared it with all chains yet.
	AwaitsCheck bool `json:"awaits_check,omitempty"`

	Settings Settings `json:"settings"`
	Movement Movement `json:"movement"`

	TrashFiles int64 `json:"trash_files"` // including directories
	TrashBytes int64 `json:"trash_bytes"`
	// SharedBytes is the lengths of the files that take no space, because they share the data of another one.
	SharedBytes int64 `json:"shared_bytes"`

	// MetadataFull reports that no files can be created, because the disks of the metadata servers are full.
	MetadataFull bool `json:"metadata_full,omitempty"`

	Backup BackupStatus `json:"backup"`
	// TrashLost is what the trash has ever deleted early, for its space.
	TrashLost TrashLoss `json:"trash_lost,omitzero"`
	// TrashQuarantineEnd is until when the trash of restored metadata is kept, even if space is short.
	TrashQuarantineEnd time.Time `json:"trash_quarantine_end,omitzero"`
	// Strangers are running servers whose disks belong to another file system.
	Strangers []uint16 `json:"strangers,omitempty"`

	// Faults are what the failure detector has found wrong with servers that are running.
	Faults []Fault `json:"faults,omitempty"`
	// MetadataServers are the voters of the Raft group.
	MetadataServers []MetadataServer `json:"metadata_servers,omitempty"`
	InlineBytes     int64            `json:"inline_bytes"` // the data of small files, which the metadata servers store
	// ClientCertificates are the expiring certificates of up to eight clients, by address.
	ClientCertificates map[string]CertificateProblem `json:"client_certificates,omitempty"`
}

// BackupStatus describes the automatic backups of the metadata.
type BackupStatus struct {
	Time    time.Time `json:"time,omitzero"`     // of the newest; zero if no running server has one
	Bytes   int64     `json:"bytes"`             // its size
	Servers []uint16  `json:"servers,omitempty"` // that have it on a disk
	// AgeMs is for how long the metadata may have had changes that no backup has. It stays low while nothing changes.
	AgeMs   int64  `json:"age_ms"`
	Problem string `json:"problem,omitempty"` // why backups are overdue, or reach too few servers
	// UnusedTime is that of a backup on server UnusedOn, which is newer than the metadata that was restored.
	UnusedTime time.Time `json:"unused_time,omitzero"`
	UnusedOn   uint16    `json:"unused_on,omitempty"`
}

// TrashLoss sums up early deletions from the trash.
type TrashLoss struct {
	Files int64     `json:"files"`
	Bytes int64     `json:"bytes"`
	Last  time.Time `json:"last"`
}

// timeOf returns the zero time for 0.
func timeOf(ms int64) time.Time {
	if ms == 0 {
		return time.Time{}
	}
	return time.UnixMilli(ms)
}

// ServerStatus reports the state of a storage server.
type ServerStatus struct {
	ID           uint16       `json:"id"`
	Addr         string       `json:"address"`
	AgoMs        int64        `json:"ago_ms"` // time since its last heartbeat; negative if the current leader has had none
	Disks        []DiskStatus `json:"disks"`
	Serving      int          `json:"serving"`       // its chain replicas that are up to date
	Behind       int          `json:"behind"`        // its other chain replicas
	FeatureLevel int          `json:"feature_level"` // the highest level that it supports

	DeletedFiles []string `json:"deleted_files,omitempty"` // files that it needs at its next start, but that were deleted
	Rack         string   `json:"rack,omitempty"`

	CertificateProblems []CertificateProblem `json:"certificate_problems,omitempty"`

	Running     bool `json:"running,omitempty"`      // it responds to the leader, although its heartbeats do not arrive
	MetadataLow bool `json:"metadata_low,omitempty"` // the disk of its metadata is nearly full
}

// CertificateProblem reports that a server's TLS certificate, or a CA that the server trusts, has expired or will
// expire within two weeks.
type CertificateProblem struct {
	Text  string `json:"text"`
	Fatal bool   `json:"fatal,omitempty"` // new connections fail
}

// DiskStatus reports the state of a disk.
type DiskStatus struct {
	FreeBytes uint64 `json:"free_bytes"`
	Full      bool   `json:"full,omitempty"`
	Bad       string `json:"bad,omitempty"` // why the disk is unusable

	Warning          string `json:"warning,omitempty"` // why the disk is being resynced
	Serving          int    `json:"serving"`           // as in ServerStatus
	Behind           int    `json:"behind"`
	CorruptChunks    int    `json:"corrupt_chunks"`
	QuarantinedBytes int64  `json:"quarantined_bytes"`

	CapacityBytes uint64 `json:"capacity_bytes"` // of its file system; 0: unknown
	StoredBytes   int64  `json:"stored_bytes"`   // in chunks
	// Mode is "active", "draining", "drained", "removing" or "removed". A server that is down and whose disks are all
	// removed is not listed, unless it is a metadata server.
	Mode        string `json:"mode"`
	Lost        bool   `json:"lost,omitempty"`        // down for longer than the grace period, so its replicas are recreated elsewhere
	HealInMs    int64  `json:"heal_in_ms,omitempty"`  // the remaining grace period, while the disk is down
	Unreachable bool   `json:"unreachable,omitempty"` // Bad describes the network or the server's address, not the disk
	Incoming    int    `json:"incoming"`              // new replicas that are being filled; they count as neither serving nor behind
	SyncMs      int64  `json:"sync_ms"`               // the median duration of its last syncs
}

// ChainStatus counts the replication chains by health. Each file is striped over many chains.
type ChainStatus struct {
	All     int `json:"all"`
	Copies  int `json:"copies"`  // the replication factor
	Whole   int `json:"whole"`   // chains with all their replicas
	Fewer   int `json:"fewer"`   // degraded chains: some replicas are down or resyncing
	Waiting int `json:"waiting"` // unavailable chains: all their servers are down

	InOneRack int `json:"in_one_rack,omitempty"` // chains with several replicas, all of them in the same rack

	ReadOnly     int `json:"read_only"`     // degraded chains with fewer than MinCopies replicas
	MinCopies    int `json:"min_copies"`    // the number of replicas that a write requires
	FewestCopies int `json:"fewest_copies"` // the lowest replica count of any chain, excluding replicas with a corrupt chunk
}

// Status fetches the cluster's health from the metadata leader.
func (c *Client) Status(ctx context.Context) (*Status, error) {
	w := &wire.Status{}
	if err := c.core.Lead(ctx, wire.KindStatus, nil, w); err != nil {
		return nil, err
	}
	return StatusOf(w), nil
}

// StatusOf is for Gopherwood's own servers, which have the leader's status without asking for it.
func StatusOf(w *wire.Status) *Status {
	h := w.Health()
	s := &Status{
		Leader: w.Leader, Waits: w.Waits, Servers: []ServerStatus{}, Files: w.Inodes, Clients: w.Sessions,
		Removed: w.Removed, AwaitsCheck: w.AwaitsCheck(),
		Deferred: w.Deferred, FeatureLevel: int(w.Cluster.Level), UpgradeWaits: w.UpgradeWaits, Epoch: w.Cluster.Epoch, LastCheck: summaryOf(w.Checked),
		Chains:   ChainStatus{All: len(w.Cluster.Chains), Whole: h.Healthy, Fewer: h.Degraded, Waiting: h.Unavailable, ReadOnly: h.ReadOnly, FewestCopies: h.Fewest},
		Settings: settingsOf(w.Cluster.Settings()), Movement: movementOf(&w.Movement), TrashFiles: w.Trash.Files, TrashBytes: w.Trash.Bytes,
	}
	for i, one := range w.Cluster.Servers {
		s.Servers = append(s.Servers, serverStatus(one, w.Seen[i], h.Disks, w.Movement.HealInMs))
	}
	for _, c := range w.Cluster.Chains {
		s.Chains.MinCopies = max(s.Chains.MinCopies, c.WriteQuorum())
		if w.Cluster.IsInOneRack(&c) {
			s.Chains.InOneRack++
		}
	}
	s.Chains.Copies, s.MetadataFull = s.Settings.Copies, w.Cluster.MetadataFull
	b, trash := &w.Backup, &w.TrashStatus
	s.Backup = BackupStatus{
		timeOf(b.Newest.TimeMs), b.Newest.Bytes, b.Servers, b.AgeMs, b.Problem, timeOf(b.Unused.TimeMs), b.UnusedOn,
	}
	s.Strangers = w.Strangers
	s.TrashLost = TrashLoss{trash.Early.Files, trash.Early.Bytes, timeOf(trash.EarlyAtMs)}
	s.TrashQuarantineEnd = timeOf(trash.QuarantineEndMs)
	s.addFaults(w)
	return s
}

func serverStatus(s topology.Server, seen wire.ServerState, health map[topology.Slot]wire.DiskHealth, healInMs map[topology.Slot]int64) ServerStatus {
	o := ServerStatus{ID: s.ID, Addr: s.Addr, AgoMs: seen.AgoMs, FeatureLevel: int(s.Level), DeletedFiles: seen.Deleted, Rack: s.Rack}
	o.Running, o.MetadataLow = seen.Running, seen.MetadataLow
	for _, p := range seen.Certificates {
		o.CertificateProblems = append(o.CertificateProblems, CertificateProblem(p))
	}
	for i := range s.Disks {
		var d wire.DiskState
		if i < len(seen.Disks) {
			d = seen.Disks[i]
		}
		slot, usage := topology.SlotOf(s.ID, uint8(i)), s.UsageOf(i)
		h, used := health[slot]
		mode := usage.Mode.String()
		if usage.Mode == topology.Draining && !used {
			mode = "drained"
		}
		o.Serving, o.Behind = o.Serving+h.Intact, o.Behind+h.Behind
		o.Disks = append(o.Disks, DiskStatus{
			FreeBytes: d.Free, Full: d.Full, Bad: d.Bad, Warning: d.Warning,
			Serving: h.Intact, Behind: h.Behind, CorruptChunks: h.CorruptChunks, QuarantinedBytes: d.Quarantined,
			CapacityBytes: d.Capacity, StoredBytes: d.Stored, Mode: mode, Lost: usage.Lost, HealInMs: healInMs[slot], Incoming: h.Incoming, Unreachable: d.Unreachable,
		})
		if i < len(seen.SyncMs) {
			o.Disks[i].SyncMs = max(0, seen.SyncMs[i])
		}
	}
	return o
}

// Fault is a problem of a server that is running.
type Fault struct {
	// Kind is "unreachable", "isolated" (it can't reach other servers), "stalled" (it does not acknowledge writes),
	// "slow_link", "slow_raft" or "slow_disk". Later versions may add others.
	Kind   string `json:"kind"`
	Server uint16 `json:"server"`
	Disk   int    `json:"disk"` // or AllDisks
	Text   string `json:"text"` // for people

	// Servers and Clients are the other ends of the faulty links. Clients are addresses.
	Servers  []uint16 `json:"servers,omitempty"`
	Clients  []string `json:"clients,omitempty"`
	Excluded bool     `json:"excluded,omitempty"` // its replicas are kept out of their chains
	Avoided  bool     `json:"avoided,omitempty"`  // new files avoid it, if other chains are available
	Blocking bool     `json:"blocking,omitempty"` // writes are waiting for it
}

// MetadataServer is a voter of the Raft group, as the leader sees it.
type MetadataServer struct {
	ID     uint16 `json:"id"`
	Silent bool   `json:"silent,omitempty"` // it does not respond on its Raft connection
	Behind bool   `json:"behind,omitempty"` // it has lacked committed changes for 15 seconds
	DiskMs int64  `json:"disk_ms"`          // its slowest write to the log in the last 10 to 20 seconds
}

var faultKinds = map[detector.Kind]string{
	detector.Unreachable: "unreachable", detector.Isolated: "isolated", detector.Stalled: "stalled",
	detector.SlowUpload: "slow_link", detector.SlowDownload: "slow_link", detector.SlowResponse: "slow_link",
	detector.SlowRaft: "slow_raft", detector.SlowDisk: "slow_disk",
}

func (s *Status) addFaults(w *wire.Status) {
	for _, f := range w.Faults {
		s.Faults = append(s.Faults, Fault{
			Kind: cmp.Or(faultKinds[f.Kind], "unknown"), Server: f.Server, Disk: f.Disk, Text: f.String(),
			Servers: f.Servers, Clients: f.Clients, Excluded: f.Excluded, Avoided: f.Avoid, Blocking: f.Blocking,
		})
	}
	for _, m := range w.Metadata {
		s.MetadataServers = append(s.MetadataServers, MetadataServer(m))
	}
	for host, p := range w.ClientCertificates {
		if s.ClientCertificates == nil {
			s.ClientCertificates = make(map[string]CertificateProblem)
		}
		s.ClientCertificates[host] = CertificateProblem(p)
	}
	s.InlineBytes, s.SharedBytes = w.InlineBytes, w.SharedBytes
}

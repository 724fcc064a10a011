package ark

import (
	"cmp"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/wire"
)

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
	s.InlineBytes = w.InlineBytes
}

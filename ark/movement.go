package ark

import (
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

// Settings are the cluster's settings; see [Change].
type Settings struct {
	Copies            int       `json:"copies"`
	HealAfterMs       int64     `json:"heal_after_ms"`
	MoveRate          int64     `json:"move_rate"` // bytes per second and server, or disk
	RebalancingPaused bool      `json:"rebalancing_paused"`
	MaintenanceUntil  time.Time `json:"maintenance_until,omitzero"` // zero outside maintenance mode
	TrashMs           int64     `json:"trash_ms"`                   // 0: the trash is off
	Roles             bool      `json:"roles"`                      // are required

	MoveRatePerDisk bool `json:"move_rate_per_disk"` // MoveRate is the default, which applies to each disk
	// InlineSize is the size up to which new files are now kept in the metadata. It is 0 while the metadata servers
	// have no room, or are fewer than the replicas.
	InlineSize int64 `json:"inline_size"`
	// MaxInlineSize is the value of Change.InlineSize, unless DefaultInlineSize is set.
	MaxInlineSize     int64 `json:"max_inline_size"`
	DefaultInlineSize bool  `json:"default_inline_size"`
}

// Movement reports the progress of rebalancing, draining and self-healing.
type Movement struct {
	// Settled reports that no move is running, planned or blocked. Paused rebalancing does not count.
	Settled   bool      `json:"settled"`
	Running   []Move    `json:"running"`
	Queued    int       `json:"queued"`           // moves that have not begun
	LeftBytes int64     `json:"left_bytes"`       // of running and queued moves
	DoneBytes int64     `json:"done_bytes"`       // since the queue was last empty, or the metadata leader changed
	Rate      int64     `json:"bytes_per_second"` // recent throughput of the whole cluster
	LeftMs    int64     `json:"left_ms"`          // an estimate
	Blocked   []Blocked `json:"blocked,omitempty"`
}

// Move is a copy in progress that creates a new replica of a chain.
type Move struct {
	Chain uint32 `json:"chain"`
	// Reason is "heal" (a disk is lost), "replicate" (the replication factor was raised), "drain", "spread" (replicas
	// share a rack) or "balance".
	Reason      string `json:"reason"`
	From        string `json:"from,omitempty"` // the disk whose replica it replaces, as SERVER:DISK
	To          string `json:"to"`
	Bytes       int64  `json:"bytes"`
	CopiedBytes int64  `json:"copied_bytes"`
}

// Blocked counts the chains whose moves cannot currently start or finish, for one cause.
type Blocked struct {
	// Cause is "too_few_servers", "no_space", "unavailable" (there is no replica to copy from), "maintenance" or
	// "mass_outage"; or the reason why the old replica must be kept: "quarantine" (it holds quarantined chunks),
	// "corrupt" (another replica has corrupt chunks) or "degraded" (another replica is down or out of date).
	Cause  string `json:"cause"`
	Chains int    `json:"chains"`
}

func settingsOf(p topology.Policy) Settings {
	s := Settings{Copies: p.Copies, HealAfterMs: p.HealAfterMs, MoveRate: p.MoveRate, RebalancingPaused: p.Paused, TrashMs: p.TrashMs, Roles: p.Roles}
	s.MoveRatePerDisk, s.InlineSize, s.DefaultInlineSize = p.PerDisk, p.InlineLimit, p.Inline == 0
	s.MaxInlineSize, s.MaintenanceUntil = max(p.Inline, 0), timeOf(p.MaintenanceUntilMs)
	return s
}

func movementOf(w *wire.Movement) Movement {
	name := func(s topology.Slot) string {
		if s == 0 {
			return ""
		}
		return Target{s.Server(), int(s.Disk())}.String()
	}
	m := Movement{Settled: w.Settled, Running: []Move{}, Queued: w.Queued, LeftBytes: w.LeftBytes, DoneBytes: w.DoneBytes, Rate: w.Rate, LeftMs: w.LeftMs}
	for _, r := range w.Running {
		m.Running = append(m.Running, Move{r.Chain, r.Reason.String(), name(r.From), name(r.To), r.Bytes, r.Copied})
	}
	for _, b := range w.Blocked {
		m.Blocked = append(m.Blocked, Blocked(b))
	}
	return m
}

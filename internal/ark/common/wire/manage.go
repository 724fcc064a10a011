package wire

import "gopherwood/internal/ark/common/topology"

// ManageRequest changes the mode of disks, or the policy. It is idempotent.
type ManageRequest struct {
	Disks  []DiskRef     `cbor:"1,keyasint,omitempty"`
	Mode   topology.Mode `cbor:"2,keyasint,omitempty"` // that Disks get
	DryRun bool          `cbor:"3,keyasint,omitempty"`

	// Fields that are zero or nil leave their setting unchanged.
	Copies        int    `cbor:"4,keyasint,omitempty"`
	AllowFewer    bool   `cbor:"5,keyasint,omitempty"` // Copies may be lower than the present factor
	HealAfterMs   int64  `cbor:"6,keyasint,omitempty"`
	MoveRate      int64  `cbor:"7,keyasint,omitempty"`
	Paused        *bool  `cbor:"8,keyasint,omitempty"`
	MaintenanceMs *int64 `cbor:"9,keyasint,omitempty"`  // from now on; 0 ends it
	TrashMs       *int64 `cbor:"10,keyasint,omitempty"` // 0 turns the trash off
	Roles         *bool  `cbor:"11,keyasint,omitempty"`

	// Deny denies a certificate, and Allow is the key of a denial to cancel.
	Deny  *topology.Denial `cbor:"12,keyasint,omitempty"`
	Allow string           `cbor:"13,keyasint,omitempty"`

	DefaultRate bool   `cbor:"14,keyasint,omitempty"` // resets the move rate
	Inline      *int64 `cbor:"15,keyasint,omitempty"` // as in topology.Policy

	// Chain is the certificate of Deny and any intermediate CAs, in concatenated DER. It needs topology.LevelLeases.
	Chain []byte `cbor:"16,keyasint,omitempty"`
}

// DiskRef names a disk, or all disks of a server.
type DiskRef struct {
	Server uint16 `cbor:"1,keyasint"`
	Disk   int    `cbor:"2,keyasint"` // negative: all
}

// Estimate is the response to a [ManageRequest]: all that remains to be copied after the change, for any reason.
type Estimate struct {
	Moves  int             `cbor:"1,keyasint,omitempty"`
	Bytes  int64           `cbor:"2,keyasint,omitempty"`
	LeftMs int64           `cbor:"3,keyasint,omitempty"` // at the bandwidth limit
	Policy topology.Policy `cbor:"4,keyasint"`
	// Notes are consequences that the operator may not expect.
	Notes []string `cbor:"5,keyasint,omitempty"`
}

// Movement is the progress of data movement.
type Movement struct {
	Settled   bool          `cbor:"1,keyasint,omitempty"` // nothing is running, planned or blocked
	Running   []RunningMove `cbor:"2,keyasint,omitempty"`
	Queued    int           `cbor:"3,keyasint,omitempty"` // moves
	LeftBytes int64         `cbor:"4,keyasint,omitempty"` // of both
	DoneBytes int64         `cbor:"5,keyasint,omitempty"` // since nothing was left, or this leader was elected
	Rate      int64         `cbor:"6,keyasint,omitempty"` // bytes per second, lately
	LeftMs    int64         `cbor:"7,keyasint,omitempty"`
	Blocked   []Blocked     `cbor:"8,keyasint,omitempty"`
	// HealInMs is the remaining grace period of each disk that is down and has replicas.
	HealInMs map[topology.Slot]int64 `cbor:"9,keyasint,omitempty"`
}

// RunningMove is a new replica that is being filled.
type RunningMove struct {
	Chain  uint32          `cbor:"1,keyasint,omitempty"`
	From   topology.Slot   `cbor:"2,keyasint,omitempty"` // the replica that it replaces; 0: none
	To     topology.Slot   `cbor:"3,keyasint"`
	Reason topology.Reason `cbor:"4,keyasint"`
	Bytes  int64           `cbor:"5,keyasint,omitempty"`
	Copied int64           `cbor:"6,keyasint,omitempty"`
}

// Blocked counts chains that need a move which can't be made, or finished, now.
type Blocked struct {
	Cause  string `cbor:"1,keyasint"` // one of the Cause constants
	Chains int    `cbor:"2,keyasint"`
}

// Why moves are blocked. The texts are part of the status in JSON.
const (
	CauseServers     = "too_few_servers" // no running server is without a replica of the chain
	CauseSpace       = "no_space"
	CauseUnavailable = "unavailable" // there is no replica to copy from
	CauseMaintenance = "maintenance"
	CauseOutage      = "mass_outage"
	CauseQuarantine  = "quarantine" // the old replica holds quarantined chunks
	CauseCorrupt     = "corrupt"    // the old replica stays until the others are intact
	CauseDegraded    = "degraded"   // another replica of the chain is down or behind
)

package wire

import "gopherwood/internal/ark/metadata/namespace"

// The records in this file need topology.LevelLeases.

// LeaseChanges updates a session's leases on names. Each list has at most namespace.MaxSessionLeases.
type LeaseChanges struct {
	Release []namespace.Lease `cbor:"1,keyasint,omitempty"`
	Acquire []namespace.Lease `cbor:"2,keyasint,omitempty"` // after those are released
}

// LeasesRequest renews a session's leases on names. The response is delayed for RenewWait unless one is recalled.
type LeasesRequest struct {
	FileSystem uint64 `cbor:"1,keyasint,omitempty"`
	Session    uint64 `cbor:"2,keyasint"`
}

// LeasesResponse lists the leases that the session need not release. Unless Recalled, it may use them for NameLease
// from the time at which it sent the request.
type LeasesResponse struct {
	Held     []namespace.Lease `cbor:"1,keyasint,omitempty"`
	Recalled bool              `cbor:"2,keyasint,omitempty"` // another one is
}

// RemovesEntry reports whether the command may remove or replace the entry Name of Dir, or ToName of ToDir.
func (c *Command) RemovesEntry() bool {
	return c.Op == OpUnlinkAt || c.Op == OpRenameAt || (c.Op == OpLinkAt && c.Replace)
}

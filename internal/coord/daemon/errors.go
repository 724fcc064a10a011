package daemon

import "fmt"

// Part names a part of the server.
type Part string

// The parts that a SetupError can be about.
const (
	PartClientPort  Part = "client port"
	PartSecurePort  Part = "secure client port"
	PartAdminPort   Part = "admin port"
	PartMetricsPort Part = "metrics port"
	PartBacklog     Part = "listen backlog"
	PartAuditLog    Part = "audit log"
	PartDNSZones    Part = "DNS zones"
	PartDNSPort     Part = "DNS port"
	PartServer      Part = "server configuration"
	PartReplica     Part = "replica"   // the data directory or the peer port
	PartMigration   Part = "migration" // Follow contradicts the data; reported by Daemon.Err

	partElectionPort Part = "election port" // its errors are only logged
)

// SetupError reports that a part of the server cannot work as configured.
type SetupError struct {
	Part    Part
	Err     error
	Address Address // of a client, admin or metrics port that could not be bound
}

// Error implements error.
func (e *SetupError) Error() string { return fmt.Sprintf("%s: %v", e.Part, e.Err) }

// Unwrap returns the underlying error.
func (e *SetupError) Unwrap() error { return e.Err }

package daemon

import "fmt"

// PortKind names one of the server's TCP ports.
type PortKind string

// The ports that a PortError can be about.
const (
	ClientPort       PortKind = "client"
	SecureClientPort PortKind = "secure client"
	AdminPort        PortKind = "admin"
	MetricsPort      PortKind = "metrics"
)

// PortError reports that a port could not be bound.
type PortError struct {
	Kind    PortKind
	Address Address
	Err     error
}

// Error implements error.
func (e *PortError) Error() string { return fmt.Sprintf("%s port: %v", e.Kind, e.Err) }

// Unwrap returns the underlying error.
func (e *PortError) Unwrap() error { return e.Err }

// Part names a part of the server.
type Part string

// The parts that a SetupError can be about.
const (
	PartBacklog   Part = "listen backlog"
	PartAuditLog  Part = "audit log"
	PartDNSZones  Part = "DNS zones"
	PartDNSPort   Part = "DNS port"
	PartServer    Part = "server configuration"
	PartReplica   Part = "replica"   // the data directory or the peer port
	PartMigration Part = "migration" // Follow contradicts the data; reported by Daemon.Err
)

// SetupError reports that a part of the server cannot work as configured.
type SetupError struct {
	Part Part
	Err  error
}

// Error implements error.
func (e *SetupError) Error() string { return fmt.Sprintf("%s: %v", e.Part, e.Err) }

// Unwrap returns the underlying error.
func (e *SetupError) Unwrap() error { return e.Err }

package clustercmd

import (
	"context"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/adminlookup"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/platform/lists"
)

// Service is how a product describes itself to the commands. They also work for services that are not described.
type Service struct {
	Doctor   func(context.Context) doctor.Service
	Recovery recovery.Service

	// Commands are further subcommands.
	Commands []*cobra.Command
	// PrepareLookup, if not nil, adds what a member of the service knows of the others' admin ports. It is called for
	// members of any service.
	PrepareLookup func(ctx context.Context, member *Answer, o *adminlookup.Options)
	// ExtendRestore, if not nil, adds flags to restore, and returns what restores another kind of source.
	ExtendRestore func(*cobra.Command) Restorer
}

// Restorer restores a source and returns the report, as a value for JSON and as text. It returns nil, "" and nil for a
// source of another kind.
type Restorer func(o recovery.Options, source string) (report any, text string, err error)

type services []Service

func (all services) doctors(ctx context.Context) []doctor.Service {
	return lists.Map(all, func(s Service) doctor.Service { return s.Doctor(ctx) })
}

func (all services) recoveries() []recovery.Service {
	return lists.Map(all, func(s Service) recovery.Service { return s.Recovery })
}

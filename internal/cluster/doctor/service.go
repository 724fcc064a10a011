package doctor

import (
	"context"
	"fmt"
	"slices"
)

// Service is how a service describes itself to this package. NewService makes one.
type Service struct {
	Machine string  // the name of its state machine
	Checks  []Check // they run after the general ones

	// RequiresReadiness says that a member refuses requests while its /readyz fails.
	RequiresReadiness bool
	// IgnoresLogTime says that a log's time that is ahead of the clock has no effect. Otherwise LogTimeEffect names it.
	IgnoresLogTime bool
	LogTimeEffect  string

	// Remedies.
	Recover      string                  // for a majority that has lost its data
	Rejoin       string                  // for a fenced member
	FencedData   string                  // where its data is afterwards
	ReturnToData func(dir string) string // for data that the ensemble lacks

	// CheckRestart adds the service's own risks to the report on a restart. RestartRisk names them.
	CheckRestart func(ctx context.Context, plan Restart, members []Member, r *Report)
	RestartRisk  string
}

// general fits any service.
var general = Service{
	LogTimeEffect: "Command.TimeMs stands still for that long, and timeouts that are measured with it do not expire",
	Recover: "if a majority of the voters has lost its data permanently, stop all servers and rebuild the ensemble " +
		"from a survivor: gopherwood cluster recover",
	Rejoin:     "set it aside in old/",
	FencedData: "DATA/old",
	ReturnToData: func(dir string) string {
		return fmt.Sprintf(`to read that data, serve a copy: `+
			`"gopherwood cluster recover %s --data-dir left-behind --allow-data-loss"; `+
			`to go back to it, and lose the writes since, set the data aside on all servers and recover from it `+
			`(a service with its own database also needs that of the same time)`, dir)
	},
}

// NewService returns a description with the general remedies, for the caller to adapt.
func NewService(machine string) Service {
	s := general
	s.Machine = machine
	return s
}

// serviceOf returns the first of the services that a member runs, or else the general one.
func serviceOf(services []Service, members ...Member) *Service {
	for i := range services {
		runs := func(m Member) bool { return m.Status != nil && m.Status.Machine == services[i].Machine }
		if slices.ContainsFunc(members, runs) {
			return &services[i]
		}
	}
	return &general
}

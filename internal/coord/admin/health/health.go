// Package health has the coordination service's own health checks, for package doctor.
package health

import (
	"context"
	"net/http"

	"gopherwood/history/change"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/coord/admin/access"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/history/historyapi"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/replica/admin"
)

// The routes that the checks read. Local must serve each one.
var (
	settingsRoute  = route[adminserver.Settings](doctor.Route{Path: adminserver.SettingsPath, Subject: "settings"})
	historyRoute   = route[change.Status](doctor.Route{Path: historywire.PathStatus, Subject: "history"})
	migrationRoute = route[adminserver.Migration](doctor.Route{Path: "/migration", Subject: "migration"})
	resourcesRoute = route[adminserver.Resources](doctor.Route{Path: adminserver.ResourcesPath, Subject: "limits", Vital: true})
	sequencesRoute = route[[]tree.Sequence](doctor.Route{Path: adminserver.SequencesPath, Subject: "sequences", Shared: true})
	logTimeRoute   = route[adminserver.LogTime](doctor.Route{Path: adminserver.LogTimePath, Subject: "log time", Shared: true})
	listingsRoute  = route[[]tree.Width](doctor.Route{Path: adminserver.ListingsPath, Subject: "listings", Shared: true})
)

func route[T any](r doctor.Route) *doctor.Route {
	r.Machine = machine.Coordination
	return doctor.RouteOf[T](r)
}

// Probe asks the old ZooKeeper servers that the leader can't reach, and adds to the rivals.
type Probe func(*adminserver.Migration)

// Service describes the coordination service. probe may be nil.
func Service(probe Probe) doctor.Service {
	s := doctor.NewService(machine.Coordination)
	s.RequiresReadiness, s.IgnoresLogTime, s.CheckRestart = true, true, checkRestart
	s.Checks = []doctor.Check{
		{Name: "settings", Needs: []*doctor.Route{settingsRoute, historyRoute}, Run: checkSettings},
		{Name: "migration", Needs: []*doctor.Route{migrationRoute}, Run: func(e *doctor.Exam) { checkMigration(e, probe) }},
		doctor.EachAnswer(sequencesRoute, checkSequences),
		doctor.EachAnswer(logTimeRoute, checkLogTime),
		doctor.EachAnswer(listingsRoute, checkListings),
		doctor.EachAnswer(resourcesRoute, func(r *doctor.Report, m *doctor.Member, res adminserver.Resources) {
			checkResources(r, res, m.Status.Server)
		}),
		doctor.EachAnswer(historyRoute, func(r *doctor.Report, m *doctor.Member, s change.Status) {
			checkHistory(r, s, m.Status.Server, m.At)
		}),
	}
	return s
}

// checkRestart warns of settings that differ between the servers.
func checkRestart(ctx context.Context, _ doctor.Restart, members []doctor.Member, r *doctor.Report) {
	in := doctor.Input{Members: members, Services: []doctor.Service{Service(nil)}, Only: "settings"}
	r.Findings = append(r.Findings, doctor.Examine(ctx, in).Findings...) // they are only warnings
}

// Local is the doctor.Source of a server in this process.
type Local struct {
	Operator *adminserver.Operator
	History  *historyapi.API // nil: there is no history
}

// Fetch implements doctor.Source.
func (l Local) Fetch(_ context.Context, path string, answer any) (err error) {
	switch a := answer.(type) {
	case *doctor.Readiness:
		a.Ready, a.Reason = l.Operator.Ready()
	case *adminserver.Settings:
		*a = adminserver.SettingsOf(l.Operator)
	case *adminserver.Migration:
		*a = *l.Operator.Migration()
	case *adminserver.Resources:
		*a = adminserver.ResourcesOf(l.Operator)
	case *adminserver.LogTime:
		*a = adminserver.LogTimeOf(l.Operator)
	case *[]tree.Sequence:
		*a = adminserver.SequencesOf(l.Operator, access.Paths{All: true})
	case *[]tree.Width:
		*a = adminserver.WideListingsOf(l.Operator, access.Paths{All: true})
	case *change.Status:
		if l.History != nil {
			*a, err = l.History.Status()
		}
	default:
		err = &admin.Error{Status: http.StatusNotFound, Text: path + " is not served"}
	}
	return err
}

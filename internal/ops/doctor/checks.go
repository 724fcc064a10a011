package doctor

import (
	"context"
	"slices"
	"time"

	"gopherwood/history/change"
	arkadmin "gopherwood/internal/ark/admin"
	"gopherwood/internal/historywire"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/internal/ops/recovery"
	"gopherwood/internal/state/tree"
)

// check is one row of the table of checks.
type check struct {
	name  string
	needs []*route // besides the members' status; they are fetched before any check runs
	run   func(*exam)
}

// SettingsCheck names the check that compares the servers' settings.
const SettingsCheck = "settings"

// checks returns all checks, in the order of their findings.
func checks() []check {
	return []check{
		{"logins", nil, func(e *exam) { e.loginsFail = e.logins(e.Members) }},
		{"servers", nil, checkServers},
		{"readiness", []*route{readyRoute}, checkReadiness},
		{"lineage", nil, checkLineage},
		{"slowness", nil, func(e *exam) { e.slowness(e.Members) }},
		{"membership", nil, checkMembership},
		{"missing servers", nil, checkMissing},
		{SettingsCheck, []*route{settingsRoute, historyRoute}, checkSettings},
		{"migration", []*route{migrationRoute}, checkMigration},
		eachAnswer(sequencesRoute, func(e *exam, _ *Member, all []tree.Sequence) { e.sequences(all) }),
		eachAnswer(logTimeRoute, func(e *exam, _ *Member, t adminserver.LogTime) {
			e.logTime(time.Duration(t.AheadMs) * time.Millisecond)
		}),
		{"time ahead", nil, checkTimeAhead},
		eachAnswer(listingsRoute, func(e *exam, _ *Member, all []tree.Width) { e.listings(all) }),
		eachAnswer(resourcesRoute, func(e *exam, m *Member, r adminserver.Resources) { e.resources(r, m.Status.Server) }),
		eachAnswer(historyRoute, func(e *exam, m *Member, s change.Status) { e.history(s, m.Status.Server, m.At) }),
		eachAnswer(arkRoute, func(e *exam, _ *Member, h arkadmin.Health) {
			for _, f := range h.Findings {
				e.Add(f.Level, 0, f.Do, "%s", f.What)
			}
		}),
	}
}

// The routes that the checks read. Local must serve each one of the coordination service.
var (
	readyRoute     = routeOf[readiness](route{path: "/readyz", subject: "readiness", vital: true})
	settingsRoute  = routeOf[adminserver.Settings](route{path: adminserver.SettingsPath, subject: "settings"})
	historyRoute   = routeOf[change.Status](route{path: historywire.PathStatus, subject: "history"})
	migrationRoute = routeOf[adminserver.Migration](route{path: "/migration", subject: "migration"})
	resourcesRoute = routeOf[adminserver.Resources](route{path: adminserver.ResourcesPath, subject: "limits", vital: true})
	sequencesRoute = routeOf[[]tree.Sequence](route{path: adminserver.SequencesPath, subject: "sequences", shared: true})
	logTimeRoute   = routeOf[adminserver.LogTime](route{path: adminserver.LogTimePath, subject: "log time", shared: true})
	listingsRoute  = routeOf[[]tree.Width](route{path: adminserver.ListingsPath, subject: "listings", shared: true})
	arkRoute       = routeOf[arkadmin.Health](route{
		path: arkadmin.HealthPath, subject: "the state of the data", shared: true, vital: true, ark: true,
	})
)

// eachAnswer is a check that judges each response of one route by itself.
func eachAnswer[T any](r *route, judge func(*exam, *Member, T)) check {
	return check{r.subject, []*route{r}, func(e *exam) {
		for m, answer := range answers[T](e, r) {
			judge(e, m, *answer)
		}
	}}
}

// Input is what Examine looks at.
type Input struct {
	// Members are the servers that were asked for their status.
	Members []Member
	// Missing says why the admin ports of other members were not found, by server.
	Missing map[uint16]string
	// ClientPorts says what is wrong with the members' client ports, by server, if the caller has tried them.
	ClientPorts map[uint16]error
	// Probe, if not nil, asks the old ZooKeeper servers that the leader can't reach, and adds to the rivals.
	Probe func(*adminserver.Migration)
	// Only names the one check to run. Default: all.
	Only string
}

// exam is one run of the checks.
type exam struct {
	Input
	*Report
	responses map[*route][]response // in the order of Members
}

// Examine fetches what the checks need, and runs them. A check that could not run is a finding.
func Examine(ctx context.Context, in Input) *Report {
	e := &exam{Input: in, Report: &Report{Healthy: true, Findings: []Finding{}, hasQuorum: hasQuorum(in.Members)}}
	e.isArk = slices.ContainsFunc(in.Members, func(m Member) bool {
		return m.Status != nil && recovery.IsArk(m.Status.Machine)
	})
	chosen := slices.DeleteFunc(checks(), func(c check) bool { return in.Only != "" && c.name != in.Only })
	routes := routesOf(chosen)
	e.fetch(ctx, routes)
	for _, c := range chosen {
		c.run(e)
	}
	for i := range e.Members {
		e.reportFailures(i, routes)
	}
	return e.Report
}

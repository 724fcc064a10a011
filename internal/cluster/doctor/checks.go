package doctor

import (
	"context"
	"slices"
)

// Check is one row of the table of checks.
type Check struct {
	Name  string
	Needs []*Route // besides the members' status; they are fetched before any check runs
	Run   func(*Exam)
}

// checks returns the general checks and those of the services, in the order of their findings.
func checks(services []Service) []Check {
	all := []Check{
		{"logins", nil, func(e *Exam) { e.loginsFail = e.logins(e.Members) }},
		{"servers", nil, checkServers},
		{"readiness", []*Route{readyRoute}, checkReadiness},
		{"lineage", nil, checkLineage},
		{"slowness", nil, func(e *Exam) { e.slowness(e.Members) }},
		{"membership", nil, checkMembership},
		{"missing servers", nil, checkMissing},
		{"time ahead", nil, checkTimeAhead},
	}
	for _, s := range services {
		all = append(all, s.Checks...)
	}
	return all
}

var readyRoute = RouteOf[Readiness](Route{Path: "/readyz", Subject: "readiness", Vital: true})

// EachAnswer is a check that judges each response of one route by itself.
func EachAnswer[T any](r *Route, judge func(*Report, *Member, T)) Check {
	return Check{r.Subject, []*Route{r}, func(e *Exam) {
		for m, answer := range Answers[T](e, r) {
			judge(e.Report, m, *answer)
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
	// Services describe those that the members may run.
	Services []Service
	// Only names the one check to run. Default: all.
	Only string
}

// Exam is one run of the checks.
type Exam struct {
	Input
	*Report
	responses map[*Route][]response // in the order of Members
}

// Examine fetches what the checks need, and runs them. A check that could not run is a finding.
func Examine(ctx context.Context, in Input) *Report {
	e := &Exam{Input: in, Report: &Report{Healthy: true, Findings: []Finding{}, hasQuorum: hasQuorum(in.Members)}}
	e.service = serviceOf(in.Services, in.Members...)
	chosen := slices.DeleteFunc(checks(in.Services), func(c Check) bool { return in.Only != "" && c.Name != in.Only })
	routes := routesOf(chosen)
	e.fetch(ctx, routes)
	for _, c := range chosen {
		c.Run(e)
	}
	for i := range e.Members {
		e.reportFailures(i, routes)
	}
	return e.Report
}

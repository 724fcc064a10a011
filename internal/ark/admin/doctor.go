package admin

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/cluster/machine"
)

// healthRoute takes longer than others, because its server asks the metadata leader.
var healthRoute = doctor.RouteOf[Health](doctor.Route{
	Path: HealthPath, Subject: "the state of the data", Machine: machine.Ark, Shared: true, Vital: true,
	Timeout: 30 * time.Second,
})

// DoctorService describes Ark to package doctor.
func DoctorService() doctor.Service {
	s := doctor.NewService(machine.Ark)
	s.Checks = []doctor.Check{doctor.EachAnswer(healthRoute, func(r *doctor.Report, _ *doctor.Member, h Health) {
		for _, f := range h.Findings {
			r.Add(f.Level, 0, f.Do, "%s", f.What)
		}
	})}
	s.LogTimeEffect = "it stands still for that long, which does not affect sessions or the removal of files"
	s.Recover = "if a majority of the metadata servers has lost its data permanently, stop all of them and " +
		"rebuild the metadata: gopherwood ark recover"
	s.Rejoin, s.FencedData = "rename its master directory", "the renamed directory"
	s.ReturnToData = func(dir string) string {
		return fmt.Sprintf(`to go back to %s, and lose the changes since, see "gopherwood ark recover --help"`, dir)
	}
	s.CheckRestart, s.RestartRisk = checkRestart, "access to data"
	return s
}

// checkRestart adds the risks for the data to a report on the quorum.
func checkRestart(ctx context.Context, plan doctor.Restart, members []doctor.Member, r *doctor.Report) {
	best := doctor.Best(members)
	if len(best.Status.Members) == 0 {
		return
	}
	if best.Status.Leader == 0 && (plan.MayBeAbsent || len(plan.Keep) == 0) {
		return // the change may be the repair
	}
	var health Health
	if best.Status.Leader == 0 || best.Source.Fetch(ctx, HealthPath, &health) != nil || health.Status == nil {
		r.Add("error", 0, "repair that first: gopherwood cluster doctor", "no leader reports which servers hold data")
		return
	}
	for _, f := range examineRestart(plan, health.Status) {
		r.Add(f.Level, 0, f.Do, "%s", f.What)
	}
}

// examineRestart returns an error for each reason why a restart would abandon data, or take a further replica from
// chains that lack one.
func examineRestart(r doctor.Restart, s *ark.Status) []Finding {
	var first uint16
	var leaving []string
	for _, one := range s.Servers {
		switch {
		case len(r.Keep) > 0 && !slices.Contains(r.Keep, uint(one.ID)):
			if slices.ContainsFunc(one.Disks, func(d ark.DiskStatus) bool { return !Retired(d) }) {
				leaving = append(leaving, strconv.Itoa(int(one.ID)))
			}
		case r.Descending:
			first = max(first, one.ID)
		}
	}
	var f findings
	f.add(len(leaving) > 0, "", Error, "move their data first: gopherwood ark remove "+strings.Join(leaving, " "),
		"servers %s would leave, but their disks are in use", strings.Join(leaving, ", "))
	err := checkRedundancy(s, first)
	f.add(err != nil, "", Error, "repair that first: gopherwood ark status", "%v", err)
	return f
}

// checkRedundancy returns an error unless the data and the metadata have all their replicas, apart from those on the
// server except, which may be 0.
func checkRedundancy(s *ark.Status, except uint16) error {
	for _, m := range s.MetadataServers {
		if m.ID != except && (m.Silent || m.Behind) {
			return fmt.Errorf("metadata server %d is down or behind", m.ID)
		}
	}
	c, excused := s.Chains, 0
	incomplete := c.All - c.Whole
	for _, one := range s.Servers {
		switch {
		case one.ID == except:
			excused = one.Behind
		case Down(one.AgoMs) && one.Serving > 0: // its chains have not failed over yet
			return fmt.Errorf("server %d is down", one.ID)
		case incomplete > 0 && one.Behind > 0:
			return fmt.Errorf("%d replicas on server %d are not up to date", one.Behind, one.ID)
		}
	}
	if incomplete > excused {
		return fmt.Errorf("%d of %d chains have fewer than %d replicas", incomplete, c.All, c.Copies)
	}
	return nil
}

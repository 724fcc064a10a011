package admin

import (
	"context"
	"fmt"
	"time"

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
	for _, f := range (Restart{Keep: plan.Keep, Descending: plan.Descending}).Examine(health.Status) {
		r.Add(f.Level, 0, f.Do, "%s", f.What)
	}
}

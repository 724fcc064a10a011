package doctor

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/concurrent"
	numbers "gopherwood/internal/platform/member"
	"gopherwood/replica/admin"
)

// restartPoll is the time between two examinations.
const restartPoll = 500 * time.Millisecond

// Restart is a rolling restart as a StatefulSet does it: the servers that leave stop first, while they still vote,
// and then the others restart one at a time, whether or not the rest is healthy.
type Restart struct {
	Keep        []uint // IDs of the servers that stay; empty: all
	MayBeAbsent bool   // no answer at all means that there is no ensemble
	Descending  bool   // the highest ID restarts first, and each server is ready before the next one stops
}

// Verdict is the result of examining a Restart.
type Verdict struct {
	*Report
	Risk string // see Service.RestartRisk
}

// Await examines the members that ask returns until the restart is safe or ctx ends, and returns the last verdict.
func (p Restart) Await(
	ctx context.Context, services []Service, ask func(context.Context) ([]Member, error),
) (Verdict, error) {
	var last Verdict
	for {
		all, err := ask(ctx)
		if err != nil {
			return Verdict{}, err
		}
		if last.Report != nil && ctx.Err() != nil { // these answers were cut short
			return last, nil
		}
		service := serviceOf(services, all...)
		last = Verdict{p.examine(all), service.RestartRisk}
		if service.CheckRestart != nil {
			service.CheckRestart(ctx, p, all, last.Report)
		}
		if isConclusive(last.Report, all) || !concurrent.Sleep(ctx, restartPoll) {
			return last, nil
		}
	}
}

// examine reports an error for each reason why the plan could lose the quorum.
func (p Restart) examine(all []Member) *Report {
	r := &Report{Healthy: true, Findings: []Finding{}}
	switch best := Best(all); {
	case mixesEnsembles(all):
		r.Add("error", 0, "correct --admin; gopherwood cluster doctor shows each server's ensemble", "the addresses belong to different ensembles")
	case best == nil && p.MayBeAbsent && !slices.ContainsFunc(all, isPresent):
		r.Add("warning", 0, "that is expected before the first installation", "no server answers, so nothing was checked: %s", all[0].Problem)
	case best == nil:
		r.Add("error", 0, "check that the servers run, and that their admin ports can be reached from here", "no server answers: %s", all[0].Problem)
	case len(best.Status.Members) == 0 && best.Status.Forming != "":
		r.Add("warning", 0, "gopherwood cluster doctor shows what they wait for", "the ensemble has not bootstrapped, so there is no quorum to lose")
	case best.Status.Leader == 0 && p.Descending:
		p.examineOutage(r, best.Status)
	case best.Status.Leader == 0:
		r.Add("error", 0, "restore the quorum first: gopherwood cluster doctor", "the ensemble has no leader")
	case best.Status.Joint:
		r.Add("error", 0, "wait until it is complete", "a membership change is in progress")
	default:
		p.examineVoters(r, best.Status, all)
	}
	return r
}

// mixesEnsembles reports whether servers of more than one formed ensemble have answered.
func mixesEnsembles(all []Member) bool {
	ensembles := map[string]bool{}
	for _, s := range statuses(all) {
		if s.Leader != 0 {
			ensembles[s.Ensemble] = true
		}
	}
	return len(ensembles) > 1
}

// isPresent reports whether something has answered at the address, although not with a status.
func isPresent(m Member) bool {
	return slices.Contains([]Cause{HungUp, NeedsTLS, LacksTLS, Denied}, m.Cause)
}

// examineVoters looks at the voters that view names.
func (p Restart) examineVoters(r *Report, view *admin.Status, all []Member) {
	voters := len(votersOf(view))
	var removals []string
	var healthy, unhealthy []uint64
	for _, m := range votersOf(view) {
		id := numbers.Number(m.Server)
		if !p.keeps(id) {
			removals = append(removals, fmt.Sprintf("gopherwood cluster remove %d%s", id, p.localAdmin(all)))
		} else if !slices.ContainsFunc(all, func(o Member) bool { return o.Status == nil || o.Status.Server == m.Server }) {
			r.Add("error", m.Server, "add its admin port to --admin", "server %d is not in --admin, and its admin port was not found", id)
		} else if problem := voterProblem(m, view, all); problem != "" {
			unhealthy = append(unhealthy, id)
			if p.Descending {
				r.Add("warning", m.Server, "gopherwood cluster doctor shows more", "server %d %s", id, problem)
			} else {
				r.Add("error", m.Server, "repair it first: gopherwood cluster doctor", "server %d %s", id, problem)
			}
		} else {
			healthy = append(healthy, id)
		}
	}
	if len(removals) == voters {
		r.Add("error", 0, "use the IDs that gopherwood cluster members lists", "--keep names none of the voters")
		return
	}
	switch running, quorum, awaited := max(0, voters-len(removals)-1), voters/2+1, p.awaitedVoters(view); {
	case running >= quorum && p.Descending:
		examineOrder(r, healthy, unhealthy, quorum)
	case running >= quorum:
	case len(removals) == 0 && len(awaited) > 0 && !p.Descending:
		r.Add("error", 0, "wait until they have joined: gopherwood cluster doctor", "servers %d are listed as voters, but have no vote: "+
			"%d would run during a restart, and the quorum is %d", awaited, running, quorum)
	case len(removals) == 0: // one or two voters never keep a quorum through a restart, so waiting does not help
		r.Add("warning", 0, "expect a short outage, or grow the ensemble to three voters first", "%d of %d voters would run during a restart, and the quorum is %d", running, voters, quorum)
	default:
		r.Add("error", 0, "remove their votes first, on the leader: "+strings.Join(removals, "; "),
			"%d of %d voters would leave: %d would run during a restart, and the quorum is %d", len(removals), voters, running, quorum)
	}
}

// localAdmin is the flag that a command needs in a pod. There, GOPHERWOOD_ADMIN names all pods, and only requests to
// localhost need no credentials.
func (p Restart) localAdmin(all []Member) string {
	if !p.Descending || len(all) == 0 {
		return ""
	}
	_, port, err := net.SplitHostPort(strings.TrimPrefix(all[0].Addr, "http://"))
	if err != nil {
		return ""
	}
	return " --admin localhost:" + port
}

// examineOrder follows a restart from the highest ID down. An unhealthy server is healthy after its turn, or the restart ends there.
func examineOrder(r *Report, healthy, unhealthy []uint64, quorum int) {
	for _, id := range slices.Backward(slices.Sorted(slices.Values(slices.Concat(healthy, unhealthy)))) {
		unhealthy = slices.DeleteFunc(unhealthy, func(other uint64) bool { return other == id })
		others := slices.DeleteFunc(slices.Clone(healthy), func(other uint64) bool { return other == id })
		if len(others) < quorum {
			r.Add("error", numbers.Inside(id), fmt.Sprintf("repair servers %d first: gopherwood cluster doctor", unhealthy),
				"while server %d restarts, %d healthy voters would run, and the quorum is %d", id, len(others), quorum)
			return
		}
		healthy = append(others, id)
	}
}

// examineOutage judges a change to an ensemble without a leader. It may be the repair, unless too few voters stay.
func (p Restart) examineOutage(r *Report, view *admin.Status) {
	voters, staying := len(votersOf(view)), 0
	for _, m := range votersOf(view) {
		if p.keeps(numbers.Number(m.Server)) {
			staying++
		}
	}
	if quorum := voters/2 + 1; voters > 0 && staying < quorum {
		r.Add("error", 0, "keep more of the voters that gopherwood cluster members lists",
			"the ensemble has no leader; %d of %d voters would stay, and the quorum is %d", staying, voters, quorum)
		return
	}
	r.Add("warning", 0, "run gopherwood cluster doctor after the restart", "the ensemble has no leader, so there is no quorum to lose")
}

func (p Restart) keeps(id uint64) bool {
	return len(p.Keep) == 0 || slices.Contains(p.Keep, uint(id))
}

// isConclusive reports whether there is no reason to examine again. Silence and a missing leader may pass: the network may not
// be ready, or an election may be under way.
func isConclusive(r *Report, all []Member) bool {
	best := Best(all)
	return r.Healthy && best != nil && (best.Status.Leader != 0 || len(best.Status.Members) == 0 && best.Status.Forming != "")
}

// awaitedVoters are the servers that stay, that a list names as voters, and that have not become voters yet.
func (p Restart) awaitedVoters(view *admin.Status) (servers []uint64) {
	for _, d := range view.Differences {
		if p.keeps(d.Server) && d.Listed == "voter" && d.Actual != "voter" {
			servers = append(servers, d.Server)
		}
	}
	slices.Sort(servers)
	return slices.Compact(servers)
}

// voterProblem says why a voter can't be counted on; "" if it can.
func voterProblem(voter admin.Member, view *admin.Status, all []Member) string {
	i := slices.IndexFunc(all, func(m Member) bool { return m.Status != nil && m.Status.Server == voter.Server })
	if i < 0 {
		return "does not answer"
	}
	switch s := all[i].Status; {
	case s.Stopped != "":
		return "has stopped: " + s.Stopped
	case s.Phase != "running":
		return "is " + s.Phase
	case s.RaftID != voter.RaftID:
		return "has lost its data, and has no vote yet"
	case s.Leader == 0 || !voter.Connected && voter.Server != view.Server:
		return "is not connected to the ensemble"
	case len(s.DeletedFiles) > 0:
		return "has lost files of its data directory"
	case s.DiskFull:
		return "has a full disk"
	case isDiskStalled(s):
		return "has a stalled disk"
	case s.Stalled:
		return "has a state machine that is not making progress"
	case s.Restoring:
		return "is restoring a snapshot"
	}
	return ""
}

package cluster

import (
	"fmt"
	"slices"
	"strings"

	numbers "gopherwood/internal/member"
	"gopherwood/internal/ops/doctor"
	"gopherwood/replica/admin"
)

// restartPlan is a rolling restart as a StatefulSet does it: the servers that leave stop first, while they still vote,
// and then the others restart one at a time, whether or not the rest is healthy.
type restartPlan struct {
	keep        []uint // IDs of the servers that stay; empty: all
	mayBeAbsent bool   // no answer at all means that there is no ensemble
	override    string // how to skip the check
}

// examine reports an error for each reason why the plan could lose the quorum.
func (p restartPlan) examine(all []doctor.Member) *doctor.Report {
	r := &doctor.Report{Healthy: true, Findings: []doctor.Finding{}}
	switch best := doctor.Best(all); {
	case mixesEnsembles(all):
		r.Add("error", 0, "correct --admin; gopherwood cluster doctor shows each server's ensemble", "the addresses belong to different ensembles")
	case best == nil && p.mayBeAbsent && !slices.ContainsFunc(all, isWrongPort):
		r.Add("warning", 0, "that is expected before the first installation", "no server answers, so nothing was checked: %s", all[0].Problem)
	case best == nil:
		r.Add("error", 0, "check that the servers run, and that their admin ports can be reached from here", "no server answers: %s", all[0].Problem)
	case len(best.Status.Members) == 0 && best.Status.Forming != "":
		r.Add("warning", 0, "gopherwood cluster doctor shows what they wait for", "the ensemble has not bootstrapped, so there is no quorum to lose")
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
func mixesEnsembles(all []doctor.Member) bool {
	ensembles := map[string]bool{}
	for _, m := range all {
		if m.Status != nil && m.Status.Leader != 0 {
			ensembles[m.Status.Ensemble] = true
		}
	}
	return len(ensembles) > 1
}

// isWrongPort reports whether something has answered that is no admin port, or that speaks another protocol.
func isWrongPort(m doctor.Member) bool {
	return strings.Contains(m.Problem, "--admin takes") || strings.Contains(m.Problem, "HTTPS")
}

// examineVoters looks at the voters that view names.
func (p restartPlan) examineVoters(r *doctor.Report, view *admin.Status, all []doctor.Member) {
	voters := 0
	var removals []string
	for _, m := range view.Members {
		if m.Kind != "voter" {
			continue
		}
		voters++
		id := numbers.Number(m.Server)
		if len(p.keep) > 0 && !slices.Contains(p.keep, uint(id)) {
			removals = append(removals, fmt.Sprintf("gopherwood cluster remove %d", id))
		} else if !slices.ContainsFunc(all, func(o doctor.Member) bool { return o.Status == nil || o.Status.Server == m.Server }) {
			r.Add("error", m.Server, "add its admin port to --admin", "server %d is not in --admin, and its admin port was not found", id)
		} else if problem := voterProblem(m, view, all); problem != "" {
			r.Add("error", m.Server, "repair it first: gopherwood cluster doctor", "server %d %s", id, problem)
		}
	}
	if len(removals) == voters {
		r.Add("error", 0, "use the IDs that gopherwood cluster members lists", "--keep names none of the voters")
		return
	}
	switch running, quorum, awaited := max(0, voters-len(removals)-1), voters/2+1, p.awaitedVoters(view); {
	case running >= quorum:
	case len(removals) == 0 && len(awaited) > 0:
		r.Add("error", 0, "wait until they have joined: gopherwood cluster doctor", "servers %d are listed as voters, but have no vote: "+
			"%d would run during a restart, and the quorum is %d", awaited, running, quorum)
	case len(removals) == 0: // one or two voters never keep a quorum through a restart, so waiting does not help
		r.Add("warning", 0, "expect a short outage, or grow the ensemble to three voters first", "%d of %d voters would run during a restart, and the quorum is %d", running, voters, quorum)
	default:
		r.Add("error", 0, "remove their votes first, on the leader: "+strings.Join(removals, "; "),
			"%d of %d voters would leave: %d would run during a restart, and the quorum is %d", len(removals), voters, running, quorum)
	}
}

// awaitedVoters are the servers that stay, that a list names as voters, and that have not become voters yet.
func (p restartPlan) awaitedVoters(view *admin.Status) (servers []uint64) {
	for _, d := range view.Differences {
		stays := len(p.keep) == 0 || slices.Contains(p.keep, uint(d.Server))
		if stays && d.Listed == "voter" && d.Actual != "voter" && !slices.Contains(servers, d.Server) {
			servers = append(servers, d.Server)
		}
	}
	slices.Sort(servers)
	return servers
}

// voterProblem says why a voter can't be counted on; "" if it can.
func voterProblem(voter admin.Member, view *admin.Status, all []doctor.Member) string {
	i := slices.IndexFunc(all, func(m doctor.Member) bool { return m.Status != nil && m.Status.Server == voter.Server })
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
	case s.DiskFull:
		return "has a full disk"
	case doctor.IsDiskStalled(s):
		return "has a stalled disk"
	case s.Stalled:
		return "has a state machine that is not making progress"
	case s.Restoring:
		return "is restoring a snapshot"
	}
	return ""
}

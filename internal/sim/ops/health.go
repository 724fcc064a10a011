package ops

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/health"
	"gopherwood/internal/sim/bubble"
	public "gopherwood/replica"
	"gopherwood/replica/admin"
)

// status is what the host's admin port answers; nil if it does not.
func (h *host) status() *admin.Status {
	if h.process == nil || h.process.paused.Load() {
		return nil
	}
	return admin.StatusOf((*public.Replica)(h.process.replica))
}

// leader is the server that leads in the highest term, with its status; nil if none does.
func (w *world) leader() (leader *host, status *admin.Status) {
	for _, h := range w.hosts[1:] {
		if h.process == nil || h.hidden || !h.process.IsLeading() {
			continue
		}
		if s := h.status(); s != nil && s.Leads && (status == nil || s.Term > status.Term) {
			leader, status = h, s
		}
	}
	return leader, status
}

func (w *world) awaitLeader() (leader *host) {
	w.until(func() bool { leader, _ = w.leader(); return leader != nil }, "there is a leader")
	return leader
}

// examine is "gopherwood cluster doctor" with these servers in --admin.
func (w *world) examine(ids ...uint16) *doctor.Report {
	var all []doctor.Member
	for _, id := range ids {
		m := doctor.Member{Addr: clientAddr(id), Status: w.hosts[id].status(), Problem: "no answer", At: time.Now()}
		if m.Status != nil {
			m.Source = w.hosts[id].process.daemon.Health()
		}
		all = append(all, m)
	}
	return doctor.Examine(context.Background(), doctor.Input{Members: all, Services: []doctor.Service{health.Service(nil)}})
}

// advises reports whether a remedy contains the text.
func advises(r *doctor.Report, text string) bool {
	return slices.ContainsFunc(r.Findings, func(f doctor.Finding) bool { return strings.Contains(f.Do, text) })
}

// lacksRole returns a listed server that does not have its role with the disk that it has now, or 0.
func (w *world) lacksRole(list serverList, leader *admin.Status) uint16 {
	for _, id := range list.ids() {
		own, kind := w.hosts[id].status(), "voter"
		if list[id].observer {
			kind = "observer"
		}
		has := func(m admin.Member) bool { return m.RaftID == own.RaftID && m.Kind == kind }
		if own == nil || !slices.ContainsFunc(leader.Members, has) {
			return id
		}
	}
	return 0
}

// converged reports whether the members are exactly the intended ones.
func (op *operator) converged() bool {
	_, s := op.leader()
	return s != nil && !s.Joint && op.lacksRole(op.members, s) == 0 &&
		!slices.ContainsFunc(s.Members, func(m admin.Member) bool {
			e, listed := op.members[m.Server]
			return m.Kind != "guest" && (!listed || m.PeerAddr != e.addr)
		})
}

func (op *operator) awaitMembers() { op.until(op.converged, "the members are %v", op.members) }

// settle ends an action: the faults stop, the operator does what the doctor says until it finds the ensemble healthy,
// and then everything is verified.
func (op *operator) settle() {
	op.faults.limit(noFaults)
	var report *doctor.Report
	healthy := func() bool {
		report = op.examine(op.members.ids()...)
		return report.Healthy
	}
	for end := time.Now().Add(convergeWithin); !op.Within(time.Second, healthy); {
		if time.Now().After(end) {
			op.Fatalf("the doctor's remedies do not lead to a healthy ensemble: %+v", report.Findings)
		}
		for _, f := range report.WorstFirst() {
			op.follow(f)
		}
	}
	op.checkRedundancy()
	op.awaitMembers()
	for _, id := range op.members.ids() {
		op.giveUp(id)
	}
	op.until(healthy, "the doctor has no error once the old data is gone")
	op.verify()
	for _, h := range op.hosts[1:] {
		h.mayExit, h.exit = nil, nil
	}
}

var addCommand = regexp.MustCompile(`gopherwood cluster add (\d)`)

// follow carries out a remedy. Members are only added by hand where they don't follow the files.
func (op *operator) follow(f doctor.Finding) {
	if m := addCommand.FindStringSubmatch(f.Do); m != nil && op.manual {
		op.Count("remedy: cluster add", f.What)
		op.clusterAdd(uint16(m[1][0] - '0'))
	}
	if strings.Contains(f.Do, "delete and recreate") && f.Level == "error" {
		op.Count("remedy: delete the parent", f.What)
		_ = op.call(op.deleteExhausted) // after a failure, the doctor repeats the advice
	}
	if strings.Contains(f.Do, "to give it up, move it out of the data directory") && f.Level == "error" {
		op.Count("remedy: give up old data", f.What)
		op.giveUp(f.Server)
	}
	for _, id := range op.members.ids() {
		h := op.hosts[id]
		named := f.Server == id || strings.Contains(f.What, clientAddr(id))
		switch {
		case h.enabled || !named || !strings.Contains(f.Do, "start"):
		case h.exit == nil, strings.Contains(h.exit.Error(), "start it again, and it moves its log aside"):
			op.Count("remedy: start", f.What)
			op.start(id)
		case isFenced(h.exit) && strings.Contains(h.exit.Error(), "aside"): // the last line of its log
			op.Count("remedy: set aside", f.What)
			op.setAside(id)
			op.start(id)
		case strings.Contains(h.exit.Error(), "empty"):
			op.Count("remedy: empty directory", f.What)
			op.startEmpty(op.members, id)
		}
	}
}

// checkRedundancy is called when the doctor has just found the ensemble healthy.
func (op *operator) checkRedundancy() {
	voters := op.members.without(except(op.members.ids(), op.members.voters()...)...)
	if _, s := op.leader(); s != nil {
		if id := op.lacksRole(voters, s); id != 0 {
			op.Fatalf("the doctor says healthy, but server %d is configured as a voter and has no vote", id)
		}
	}
}

// diagnose lets faults last, and asks the doctor. If it says healthy, a write has to reach every voter.
func diagnose(op *operator) {
	op.faults.limit(noFaults)
	// A disk that takes seconds per write is neither up nor down, so either verdict would be right.
	lasting := slices.DeleteFunc(slices.Clone(faultTable), func(f fault) bool {
		return f.name == "hanging disk" || f.name == "slowness everywhere"
	})
	for range 1 + op.Rand.IntN(maxFaults) {
		if f, h := bubble.Pick(op.Rand, lasting), op.hosts[bubble.Pick(op.Rand, op.members.voters())]; h.process != nil {
			op.faults.begin(f, h, time.Hour)
		}
	}
	op.Wait(detectWithin)
	views := [][]uint16{op.members.ids()}
	if leader, _ := op.leader(); leader != nil {
		views = append(views, []uint16{leader.id})
	}
	for _, asked := range views {
		if !op.examine(asked...).Healthy {
			op.Count("verdict: unhealthy", asked)
			continue
		}
		op.Count("verdict: healthy", asked)
		for _, id := range op.members.voters() {
			// The doctor is asked again, because this very write may be the one that fills a disk.
			if _, err := op.probe(id); err != nil && op.examine(asked...).Healthy {
				op.Fatalf("the doctor says healthy after asking %v, but %v", asked, err)
			}
		}
	}
}

// probe sets the watched value through one server, and returns the zxid.
func (w *world) probe(id uint16) (zxid int64, err error) {
	err = w.call(func(ctx context.Context) error {
		s, err := w.connect(ctx, 0, id)
		if err != nil {
			return err
		}
		defer s.Close()
		stat, err := s.Set(ctx, watchedPath, nil, -1)
		zxid = stat.Mzxid
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("a write through server %d fails: %w", id, err)
	}
	return zxid, nil
}

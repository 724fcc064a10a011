package detector

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/topology"
)

// rig steps a detector on server 1. Servers send heartbeats, and observers repeat their complaints, every 100 ms.
type rig struct {
	*testing.T
	d          *Detector
	now        int64
	view       View
	vitals     map[uint16]*Vitals // nil: silent
	complaints map[Observer][]Complaint
	stalls     []topology.Stall
	verdict    Verdict
}

func newRig(t *testing.T, servers uint16) *rig {
	r := &rig{
		T: t, d: New(Times{Settle: 1000, HoldOff: 5000, MaxPatience: 4800}, 1, 0),
		vitals: map[uint16]*Vitals{}, complaints: map[Observer][]Complaint{},
	}
	for id := uint16(1); id <= servers; id++ {
		r.view.Servers, r.vitals[id] = append(r.view.Servers, id), &Vitals{Process: 1, SyncMs: []int64{2, 2}}
	}
	r.run(5000)
	return r
}

func (r *rig) run(ms int64) {
	for end := r.now + ms; r.now < end; r.now += 100 {
		for id, v := range r.vitals {
			if v != nil {
				r.d.Heard(r.now, id, *v)
			}
		}
		for o, all := range r.complaints {
			r.d.Observe(r.now, o, all)
		}
		r.d.Stalled(r.now, r.stalls)
		r.verdict = r.d.Step(r.now, r.view)
	}
}

func (r *rig) complain(o Observer, c Complaint) { r.complaints[o] = append(r.complaints[o], c) }

func (r *rig) cut(to uint16, from ...uint16) {
	for _, id := range from {
		r.complain(Observer{Server: id}, Complaint{Kind: Unreachable, Server: to})
	}
}

func (r *rig) clientMisses(host string, servers ...uint16) {
	for _, id := range servers {
		r.complain(Observer{Host: host, Process: 1}, Complaint{Kind: Unreachable, Server: id})
	}
}

func (r *rig) stall(from, to uint16, disk uint8) {
	r.stalls = append(r.stalls, topology.Stall{From: topology.SlotOf(from, 0), To: topology.SlotOf(to, disk)})
}

func (r *rig) repair() {
	for o := range r.complaints {
		r.complaints[o] = nil
	}
	r.stalls = nil
}

func (r *rig) wantExcluded(want ...topology.Exclusion) {
	r.Helper()
	want = slices.DeleteFunc(want, func(e topology.Exclusion) bool { return e == nobody })
	if !slices.EqualFunc(r.verdict.Exclusions, want, func(a, b topology.Exclusion) bool {
		return a.Server == b.Server && a.Disk == b.Disk && a.Peer == b.Peer
	}) {
		r.Errorf("at %d ms: %+v, want %+v", r.now, r.verdict, want)
	}
}

func (r *rig) wantFaults(want string) {
	r.Helper()
	if got := strings.Trim(fmt.Sprint(r.verdict.Faults), "[]"); !strings.Contains(got, want) ||
		(want == "") != (got == "") {
		r.Errorf("at %d ms: %q, want %q", r.now, got, want)
	}
}

func whole(id uint16) topology.Exclusion {
	return topology.Exclusion{Server: id, Disk: topology.AllDisks}
}

var nobody topology.Exclusion

func TestThePartyInCommonIsExcluded(t *testing.T) {
	for name, tt := range map[string]struct {
		fault func(*rig)
		want  topology.Exclusion
		text  string
	}{
		"closed port": {func(r *rig) { r.cut(4, 2, 3) }, whole(4),
			"server 4 can't be reached by server 2, server 3"},
		"a head that reaches nobody": {func(r *rig) { r.stall(2, 3, 0); r.stall(2, 4, 0); r.cut(5, 2) }, whole(2),
			"server 2 can't reach"},
		"one disk": {
			func(r *rig) { r.stall(2, 4, 1); r.stall(3, 4, 1) },
			topology.Exclusion{Server: 4, Disk: 1}, "disk 1 of server 4 does not acknowledge",
		},
		"one link": {
			func(r *rig) { r.stall(2, 4, 0); r.stall(4, 2, 0); r.cut(2, 4); r.cut(4, 2) },
			topology.Exclusion{Server: 4, Disk: topology.AllDisks, Peer: 2}, "server 4 can't be reached by server 2",
		},
		"one link that nothing needs": {func(r *rig) { r.cut(4, 2) }, nobody, "server 4 can't be reached by server 2"},
		"one client":                  {func(r *rig) { r.clientMisses("a", 4) }, nobody, `by the client at "a"`},
		"most clients": {
			func(r *rig) {
				r.view.ClientHosts = []string{"a", "b", "c"}
				r.clientMisses("a", 4)
				r.clientMisses("b", 4)
			}, whole(4), `"b"`,
		},
		"clients that only read": {func(r *rig) {
			for _, host := range []string{"a", "b"} {
				r.complain(Observer{Host: host}, Complaint{Kind: Unreachable, Server: 4, Harmless: true})
			}
		}, nobody, `"b"`},
		"most clients, while another misses a second server": {func(r *rig) {
			r.clientMisses("a", 4)
			r.clientMisses("b", 4)
			r.complain(Observer{Host: "c"}, Complaint{Kind: Unreachable, Server: 3, Harmless: true})
		}, nobody, `"b"`},
		"few clients": {
			func(r *rig) {
				r.view.ClientHosts = []string{"c", "d"}
				r.clientMisses("a", 4)
				r.clientMisses("b", 4)
			}, nobody, `"b"`,
		},
		"clients that miss several servers": {func(r *rig) { r.clientMisses("a", 3, 4); r.clientMisses("b", 3, 4) },
			nobody, `"b"`},
		"processes of one host": {func(r *rig) {
			for pid := range uint64(5) {
				r.complain(Observer{Host: "a", Process: pid}, Complaint{Kind: Unreachable, Server: 4})
			}
		}, nobody, `"a"`},
		"everybody": {func(r *rig) {
			for id := uint16(1); id <= 5; id++ {
				r.cut(id, 1, 2, 3, 4, 5)
			}
		}, nobody, "can't"},
		"a dead server": {func(r *rig) { r.vitals[4] = nil; r.cut(4, 2, 3) }, nobody, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 5)
			tt.fault(r)
			r.run(900)
			r.wantExcluded(nobody)
			r.run(60_000)
			r.wantExcluded(tt.want)
			r.wantFaults(tt.text)
		})
	}
}

func TestComplaintsAboutAnAbsenceDoNotCountAfterIt(t *testing.T) {
	r := newRig(t, 4)
	r.vitals[4] = nil
	r.cut(4, 1, 2, 3)
	r.run(10_000)
	r.vitals[4] = &Vitals{Process: 2}
	r.run(2500)
	r.wantExcluded(nobody)
	r.run(1000)
	r.wantExcluded(whole(4)) // they have continued
}

// An observer that exits can't withdraw its complaints.
func TestComplaintsThatAreNotRepeatedDoNotCountAfterAReturn(t *testing.T) {
	restart := func(r *rig, ids ...uint16) {
		for _, id := range ids {
			r.vitals[id] = &Vitals{Process: 2}
		}
	}
	clientsMissServer := func(r *rig) {
		r.vitals[4] = nil
		r.clientMisses("a", 4)
		r.clientMisses("b", 4)
		r.run(5000)
	}
	for name, events := range map[string]func(*rig){
		"the accused and its accusers restart": func(r *rig) {
			r.vitals[4] = nil
			r.cut(4, 2, 3)
			r.run(5000)
			restart(r, 2, 3, 4)
		},
		"the accusers of the leader restart": func(r *rig) {
			r.cut(1, 2, 3)
			r.run(500)
			restart(r, 2, 3)
		},
		"the clients exit during a partition": func(r *rig) {
			clientsMissServer(r)
			r.vitals[4] = &Vitals{Process: 1}
		},
		"the clients exit just after a restart": func(r *rig) {
			clientsMissServer(r)
			restart(r, 4)
			r.run(1000)
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 5)
			events(r)
			clear(r.complaints)
			for end := r.now + ObservationLife; r.now < end; {
				if r.run(100); r.verdict.StepDown || len(r.verdict.Faults) > 0 {
					t.Fatalf("at %d ms: %+v", r.now, r.verdict)
				}
			}
		})
	}
}

func TestLeaderSuspectsItselfFirst(t *testing.T) {
	r := newRig(t, 5)
	for id := uint16(2); id <= 5; id++ {
		r.vitals[id] = nil
	}
	r.run(2500)
	r.cut(1, 2, 3)
	r.run(1100)
	if patience := r.d.Patience(r.now, r.view); !r.verdict.StepDown || patience <= 3600 {
		t.Errorf("%+v; patience %d ms", r.verdict, patience)
	}
}

func TestPatienceFollowsMostServers(t *testing.T) {
	for name, tt := range map[string]struct {
		late    []uint16
		restart bool
		patient bool
	}{
		"one":               {[]uint16{2}, false, false},
		"half":              {[]uint16{2, 3}, false, false},
		"most":              {[]uint16{2, 3, 4}, false, true},
		"the leader's own":  {[]uint16{1}, false, true},
		"a rolling restart": {[]uint16{2, 3, 4, 5}, true, false},
	} {
		r := newRig(t, 5)
		for _, id := range tt.late {
			v := r.vitals[id]
			r.vitals[id] = nil
			if r.run(1000); tt.restart {
				v.Process++
			}
			r.vitals[id] = v
			r.run(500)
		}
		if got := r.d.Patience(r.now, r.view); (got > 600) != tt.patient {
			t.Errorf("%s: %d ms", name, got)
		}
		if r.run(2 * gapMemory); r.d.Patience(r.now, r.view) > 600 {
			t.Errorf("%s: it stays patient", name)
		}
	}
}

func TestOneSlowLinkIsTestedFromBothEnds(t *testing.T) {
	for usual, tested := range map[int64]bool{100_000_000: true, 12_000_000: false} {
		r := newRig(t, 4)
		for _, v := range r.vitals {
			v.UploadRate = usual
		}
		r.complain(Observer{Server: 3}, Complaint{Kind: SlowUpload, Server: 4, Rate: 10_000_000})
		r.run(10_000)
		r.wantFaults("")
		if test := r.verdict.SpeedTest; (test != nil) != tested || (tested && fmt.Sprint(*test) != "{[4 3] 2000000}") {
			t.Errorf("beside links of %d: %+v", usual, test)
		}
		r.repair()
		if r.run(testFor + 100); r.verdict.SpeedTest != nil {
			t.Error("the test goes on")
		}
	}
}

func TestUnusuallyLateHeartbeatsOnlyStartASpeedTest(t *testing.T) {
	for others, want := range map[int64]bool{2: true, 300: false} {
		r := newRig(t, 5)
		for id, v := range r.vitals {
			if id != 1 { // the leader's own are always fast
				v.DelayMs = others
			}
		}
		r.vitals[4].DelayMs = 300
		r.run(2 * slowAfter)
		if test := r.verdict.SpeedTest; (test != nil) != want || (want && !slices.Equal(test.Servers, []uint16{4})) {
			t.Errorf("beside heartbeats of %d ms: %+v", others, test)
		}
		r.wantFaults("")
	}
}

func TestOnlyLastingAndUnusualSlownessCounts(t *testing.T) {
	slowUploads := func(r *rig, received int64) {
		for id, v := range r.vitals {
			if v.Received = 800_000; id != 1 && id != 4 {
				r.complain(Observer{Server: id},
					Complaint{Kind: SlowUpload, Server: 4, Rate: 500_000, Usual: 6_000_000})
			}
		}
		r.vitals[4].Received = received
	}
	for name, tt := range map[string]struct {
		fault func(*rig)
		text  string
	}{
		"one disk": {func(r *rig) { r.vitals[4].SyncMs = []int64{2, 800} }, "disk 1 of server 4 is slow"},
		"all disks": {func(r *rig) {
			for _, v := range r.vitals {
				v.SyncMs = []int64{800, 2000}
			}
		}, ""},
		"a slow link":      {func(r *rig) { slowUploads(r, 800_000) }, "server 4 is slow: it transfers"},
		"the busiest link": {func(r *rig) { slowUploads(r, 8_000_000) }, ""},
		"one server's word": {func(r *rig) {
			r.complain(Observer{Server: 2}, Complaint{Kind: SlowResponse, Server: 4})
		}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 5)
			tt.fault(r)
			r.run(1900)
			r.wantFaults("")
			r.run(5000)
			r.wantFaults(tt.text)
			r.wantExcluded(nobody)
			r.repair()
			for _, v := range r.vitals {
				v.SyncMs = nil
			}
			r.run(slowHold)
			r.wantFaults("")
		})
	}
}

func TestLeaderThatMissesOnlyItselfStepsDown(t *testing.T) {
	for silent, want := range map[uint16]bool{1: true, 2: false} {
		r := newRig(t, 3)
		for id := range silent {
			r.vitals[id+1] = nil
		}
		if r.run(2000); r.verdict.StepDown {
			t.Error("it steps down at once")
		}
		if r.run(4000); r.verdict.StepDown != want {
			t.Errorf("with %d silent servers: %+v", silent, r.verdict)
		}
	}
}

func TestSilentServerThatStillComplains(t *testing.T) {
	r := newRig(t, 3)
	r.vitals[2] = nil
	r.cut(1, 2)
	if r.run(3000); !r.d.StillComplains(r.now, 2) {
		t.Error("it is not known to run")
	}
	delete(r.complaints, Observer{Server: 2})
	if r.run(5000); r.d.StillComplains(r.now, 2) {
		t.Error("it still counts as running")
	}
}

func TestAccusedLeaderEvictsNobodyBeforeItsHandover(t *testing.T) {
	r := newRig(t, 3)
	r.vitals[2], r.vitals[3] = nil, nil
	r.run(4000)
	r.cut(1, 2, 3)
	if r.run(3000); r.d.Patience(r.now, r.view) <= 7000 || !r.verdict.StepDown {
		t.Errorf("patience %d, %+v", r.d.Patience(r.now, r.view), r.verdict)
	}
}

func TestLeaderWaitsForTheLateComplaintsOfItsFollowers(t *testing.T) {
	for name, tt := range map[string]struct {
		followers, accusers []uint16
		evictsAfter         int64
	}{
		"no complaint has arrived":          {[]uint16{2, 3}, nil, 9600},
		"one follower has no replicas":      {[]uint16{2, 6}, nil, 9600},
		"one follower and one complaint":    {[]uint16{2}, []uint16{4}, 9600},
		"the only follower has complained":  {[]uint16{2}, []uint16{2}, 4800},
		"the silent servers do not respond": {[]uint16{5}, nil, 4800},
	} {
		r := newRig(t, 6)
		r.view.Servers, r.view.Followers = r.view.Servers[:5], tt.followers
		r.vitals[2], r.vitals[3], r.vitals[4], r.vitals[6] = nil, nil, nil, nil
		r.cut(1, tt.accusers...)
		heard := r.d.lastHeard(2)
		for r.now-heard <= r.d.Patience(r.now, r.view) {
			r.run(100)
		}
		if silence := r.now - heard; silence != tt.evictsAfter+100 {
			t.Errorf("%s: they are evicted after %d ms", name, silence)
		}
		if r.repair(); r.d.Patience(r.now, r.view) > r.d.times.MaxPatience {
			t.Errorf("%s: they delay the next failover", name)
		}
	}
}

func TestChangeOfTheWholeNetworkBlamesNobody(t *testing.T) {
	const fast, slow = 100_000_000, 1_000_000
	for name, tt := range map[string]struct {
		othersRepeat, ownRepeats bool
		text                     string
	}{
		"it has become slow, and only one server has measured that": {false, true, ""},
		"it has recovered, and one server has yet to measure that":  {true, false, ""},
		"one server is slow": {true, true, "server 4 is slow"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, 5)
			for ms := int64(0); ms < 15_000; ms += 100 {
				for id, v := range r.vitals {
					repeats := tt.othersRepeat
					if v.UploadRate, v.UploadMs, v.UploadAgeMs = fast, 2, ms; id == 4 {
						v.UploadRate, v.UploadMs, repeats = slow, 200, tt.ownRepeats
					}
					if repeats {
						v.UploadAgeMs %= 2000
					}
				}
				if r.run(100); tt.text == "" || ms > slowAfter {
					r.wantFaults(tt.text)
				}
			}
		})
	}
}

package heartbeat

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

var target = topology.TargetOf(3, topology.SlotOf(1, 0))

func compose(s *Sender, now int64, r topology.Report) *Beat {
	return s.Compose(now, &wire.Heartbeat{Disks: make([]wire.DiskState, 1)}, [][]topology.Report{{r}}, false)
}

func enrolled() (*Sender, topology.Report) {
	s, r := &Sender{}, topology.Report{Target: target, Chain: 5}
	s.HandleResponse(compose(s, 0, r), &wire.HeartbeatResponse{Unchanged: []topology.TargetID{target}, Full: []uint32{3}, ReportSets: []uint64{7}})
	return s, r
}

func TestReportsAreSentWhenTheyMatter(t *testing.T) {
	for name, tt := range map[string]struct {
		now     int64
		change  func(*Sender, *topology.Report)
		reports int
	}{
		"idle":            {10 * refreshMs, func(*Sender, *topology.Report) {}, 0},
		"written":         {refreshMs - 1, func(_ *Sender, r *topology.Report) { r.Bytes, r.Fresh.Stored[1] = 9, 9 }, 0},
		"written earlier": {refreshMs, func(_ *Sender, r *topology.Report) { r.Bytes = 9 }, 1},
		"corrupt":         {1, func(_ *Sender, r *topology.Report) { r.Corrupt = 1 }, 1},
		"no answer":       {1, func(s *Sender, r *topology.Report) { compose(s, 1, *r) }, 0},
	} {
		s, r := enrolled()
		tt.change(s, &r)
		if p := compose(s, tt.now, r).Request; len(p.Reports) != tt.reports || (p.Disks[0].ReportSet == 7) != (tt.reports == 0) {
			t.Errorf("%s: %+v", name, p)
		}
	}
}

func TestOnlyTheSameNumberRenewsLeases(t *testing.T) {
	s, r := enrolled()
	if grants, again := s.HandleResponse(compose(s, 1, r), &wire.HeartbeatResponse{ReportSets: []uint64{7}}); again || len(grants) != 1 || *grants[0].Report != r || !grants[0].Full {
		t.Errorf("%+v, %v", grants, again)
	}
	if grants, again := s.HandleResponse(compose(s, 2, r), &wire.HeartbeatResponse{}); !again || len(grants) > 0 || len(compose(s, 3, r).Request.Reports) != 1 {
		t.Errorf("without the number: %+v, %v", grants, again)
	}
}

// A server may have two targets of a chain.
func TestChainsGoToTheRightTarget(t *testing.T) {
	other := topology.TargetOf(3, topology.SlotOf(1, 1))
	chain := topology.Chain{ID: 3, Version: 6, Members: []topology.Member{{Target: target}}}
	for want, named := range map[topology.TargetID][]topology.TargetID{target: {target}, other: {other}} {
		s := &Sender{}
		b := s.Compose(0, &wire.Heartbeat{Disks: make([]wire.DiskState, 2)},
			[][]topology.Report{{{Target: target}}, {{Target: other}}}, false)
		if grants, again := s.HandleResponse(b, &wire.HeartbeatResponse{Chains: []topology.Chain{chain}, For: named}); !again || len(grants) != 1 || grants[0].Report.Target != want {
			t.Errorf("for %x: %+v", want, grants)
		}
	}
}

package leader

import (
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/rebalance"
)

// surveyOf has a server with one disk for each letter, which names its rack; capitals are down, and - is no rack.
func surveyOf(servers string) *survey {
	s := &survey{nowMs: 1000, policy: topology.Policy{HealAfterMs: 5000}}
	for i, rack := range strings.Split(servers, "") {
		name := strings.Trim(strings.ToLower(rack), "-x")
		disk := rebalance.Disk{Slot: topology.SlotOf(uint16(i+1), 0), Rack: name, Up: rack == strings.ToLower(rack)}
		s.disks = append(s.disks, diskState{Disk: disk, rack: name, inUse: true})
	}
	return s
}

func TestRestoreDoesNotLowerTheReplicationFactor(t *testing.T) {
	l := &registry{copies: 3, copiesAtMs: 10}
	for _, tt := range [][3]int{{1, 0, 3}, {1, 11, 1}, {4, 9, 4}} {
		s := &survey{cluster: topology.Cluster{Policy: topology.Policy{Copies: tt[0], CopiesAtMs: int64(tt[1])}}}
		s.policy = l.settings(&s.cluster)
		if s.cluster.Apply(s.edit()); s.cluster.Policy.Copies != tt[2] {
			t.Errorf("%v: %+v", tt, s.cluster.Policy)
		}
	}
}

func TestMassOutage(t *testing.T) {
	for servers, want := range map[string]bool{"X-": false, "X----": false, "XX----": false, "XX---": true, "AAbbccdd": true, "AaBbcc": false, "Abbcc": false} {
		if got := surveyOf(servers).massOutage(); got != want {
			t.Errorf("%s: %v", servers, got)
		}
	}
}

func TestDiskIsLostAfterTheGracePeriodOutsideMaintenance(t *testing.T) {
	for _, tt := range []struct {
		down  time.Duration
		until int64
		want  bool
	}{{4 * time.Second, 0, false}, {5 * time.Second, 0, true}, {time.Hour, 1001, false}, {time.Hour, 1000, true}} {
		s := surveyOf("X--")
		s.disks[0].down, s.policy.MaintenanceUntilMs = tt.down, tt.until
		if got := s.edit().Lost; got[s.disks[0].Slot] != tt.want || len(got) > 1 {
			t.Errorf("%+v: %v", tt, got)
		}
	}
}

func TestLeaderRecordsFullDisks(t *testing.T) {
	s := surveyOf("---")
	s.disks[1].full, s.metadataLow = true, true
	if e := s.edit(); len(e.Full) != 1 || !e.Full[s.disks[1].Slot] || e.MetadataFull == nil || !*e.MetadataFull {
		t.Errorf("%+v", e)
	}
	s.disks[1].Full, s.cluster.MetadataFull = true, true
	if e := s.edit(); !e.IsZero() {
		t.Errorf("recorded again: %+v", e)
	}
}

func TestMaintenanceFromAWrongClockEnds(t *testing.T) {
	if s := (&survey{policy: topology.Policy{MaintenanceUntilMs: year.Milliseconds()}}); s.inMaintenance() {
		t.Error("maintenance lasts for a year")
	}
}

package admin

import (
	"fmt"
	"strings"
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/member"
)

func TestReadiness(t *testing.T) {
	const ok, behind = "<nil>", "1 replica is not up to date"
	failed := storage.DiskStats{State: wire.DiskState{Bad: "EIO"}}
	for name, c := range map[string]struct {
		member *topology.Member // on the server's only disk
		mode   topology.Mode
		disk   storage.DiskStats
		want   string
	}{
		"serving":         {member: &topology.Member{}, disk: storage.DiskStats{Replicas: 1, Serving: 1}, want: ok},
		"resyncing":       {member: &topology.Member{State: topology.Syncing}, disk: storage.DiskStats{Replicas: 1}, want: behind},
		"not opened yet":  {member: &topology.Member{}, want: behind},
		"only incoming":   {member: &topology.Member{State: topology.Syncing, Joining: topology.Balance}, want: ok},
		"just filled":     {member: &topology.Member{}, disk: storage.DiskStats{Moving: 1}, want: ok},
		"only outgoing":   {member: &topology.Member{Outgoing: topology.Drain}, mode: topology.Draining, want: ok},
		"awaits deletion": {disk: storage.DiskStats{Replicas: 1}, want: ok},
		"failed":          {disk: failed, want: "no healthy disk"},
		"failed, in use":  {member: &topology.Member{}, mode: topology.Draining, disk: failed, want: "no healthy disk"},
		"failed, removed": {mode: topology.Removed, disk: failed, want: ok},
	} {
		f := topology.Cluster{Servers: []topology.Server{{ID: 1, Usage: []topology.Usage{{Mode: c.mode}}}}, Tables: make([]topology.Table, 1)}
		if c.member != nil {
			c.member.Target = topology.TargetOf(0, topology.SlotOf(1, 0))
			f.Chains = []topology.Chain{{Members: []topology.Member{*c.member}}}
		}
		if got := fmt.Sprint(readiness(f, 1, storage.Stats{Disks: []storage.DiskStats{c.disk}})); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestMetadataReadiness(t *testing.T) {
	const own, lost = 11, 12
	member := func(server uint16, raftID member.ID, learner bool) replica.MemberStatus {
		return replica.MemberStatus{Member: replica.Member{ServerID: server, RaftID: raftID, Learner: learner}}
	}
	other, voter, learner := member(2, 21, false), member(1, own, false), member(1, own, true)
	for name, c := range map[string]struct {
		members           []replica.MemberStatus
		joint, leaderless bool
		want              string
	}{
		"votes":             {members: []replica.MemberStatus{voter, other}, want: "<nil>"},
		"is a new server":   {members: []replica.MemberStatus{learner, other}, want: "<nil>"},
		"has no log":        {want: "no vote yet"},
		"is not added yet":  {members: []replica.MemberStatus{member(1, lost, false), other}, want: "no vote yet"},
		"is catching up":    {members: []replica.MemberStatus{member(1, lost, false), learner}, want: "no vote yet"},
		"is being promoted": {members: []replica.MemberStatus{voter, other}, joint: true, want: "in progress"},
		"is cut off":        {members: []replica.MemberStatus{voter, other}, leaderless: true, want: "no leader"},
	} {
		var s replica.Status
		s.RaftID, s.Members, s.Joint = own, c.members, c.joint
		if !c.leaderless {
			s.Leadership.Leader = 2
		}
		if got := fmt.Sprint(metadataReadiness(1, s)); !strings.Contains(got, c.want) {
			t.Errorf("a server that %s: %s, want %s", name, got, c.want)
		}
	}
}

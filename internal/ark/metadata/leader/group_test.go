package leader

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/detector"
	"gopherwood/internal/ark/common/wire"
)

func TestFollowersAreTheOtherVotersThatRespond(t *testing.T) {
	voters := []wire.MetadataServer{{ID: 1}, {ID: 2}, {ID: 3, Silent: true}, {ID: 4, Behind: true}}
	if got := followersOf(2, voters); !slices.Equal(got, []uint16{1, 4}) {
		t.Errorf("the followers are %v", got)
	}
}

func TestSuccessorWithoutAFaultIsPreferred(t *testing.T) {
	faults := []detector.Fault{{Kind: detector.Unreachable, Server: 2, Servers: []uint16{1}}}
	for range 50 {
		if got := chooseSuccessor([]uint16{2, 3}, faults); got != 3 {
			t.Fatalf("server %d is chosen, although the leader can't reach it", got)
		}
	}
	if got := chooseSuccessor([]uint16{2}, faults); got != 2 {
		t.Errorf("server %d is chosen in place of the only candidate", got)
	}
}

package leader

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/wire"
)

func TestFollowersAreTheOtherVotersThatRespond(t *testing.T) {
	voters := []wire.MetadataServer{{ID: 1}, {ID: 2}, {ID: 3, Silent: true}, {ID: 4, Behind: true}}
	if got := followersOf(2, voters); !slices.Equal(got, []uint16{1, 4}) {
		t.Errorf("the followers are %v", got)
	}
}

package zab

import (
	"slices"
	"testing"
)

// slowLog is a VoterHost that acknowledges nothing by itself.
type slowLog struct {
	VoterHost
	sent []Kind
}

func (h *slowLog) Send(p *Packet) { h.sent = append(h.sent, p.Kind) }
func (*slowLog) NewLeader(int64)  {}
func (*slowLog) UpToDate(string)  {}

// ZooKeeper pings a follower during its sync, but accepts only the ACK of NEWLEADER as its next packet.
func TestVoterAnswersNoPingBeforeItIsUpToDate(t *testing.T) {
	const epoch = 1 << 32
	h := &slowLog{}
	v := JoinToVote(Options{SID: 254}, h)
	receive := func(kinds ...Kind) {
		for _, kind := range kinds {
			if err := v.Receive(&Packet{Kind: kind, Zxid: epoch}); err != nil {
				t.Fatal(err)
			}
		}
	}
	receive(KindLeaderInfo, KindDiff, KindNewLeader, KindPing)
	v.Ack(epoch)
	receive(KindUpToDate, KindPing)
	if want := []Kind{KindFollowerInfo, KindAckEpoch, KindAck, KindAck, KindPing}; !slices.Equal(h.sent, want) {
		t.Errorf("sent %v, want %v", h.sent, want)
	}
}

package standby

import (
	"io"
	"testing"
	"testing/synctest"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/wire"
)

// TestInvalidPackets: an invalid packet from a learner ends the connection with a clear error.
func TestInvalidPackets(t *testing.T) {
	info := zab.Packet{Kind: zab.KindObserverInfo, Data: wire.AppendInt64(nil, 1)}
	where := zab.Packet{Kind: zab.KindAckEpoch}
	for name, packets := range map[string][]zab.Packet{
		"nobody":             {{Kind: zab.KindObserverInfo, Data: make([]byte, 7)}},
		"a request at once":  {{Kind: zab.KindRequest, Data: make([]byte, 16)}},
		"no transaction":     {info, {Kind: zab.KindAck}},
		"half a session":     {info, where, {Kind: zab.KindRevalidate, Data: make([]byte, 11)}},
		"half a request":     {info, where, {Kind: zab.KindRequest, Data: make([]byte, 15)}},
		"a leader's packet":  {info, where, {Kind: zab.KindInform}},
		"something unknown":  {info, where, {Kind: 77}},
		"twice who it is":    {info, info},
		"its number, and up": {info, where, where},
	} {
		t.Run(name, bubble(func(t *testing.T, s *server) {
			nc := s.connect("10.0.0.1:40000")
			defer nc.Close()
			ended := make(chan struct{})
			s.Go(func() {
				_, _ = io.Copy(io.Discard, nc) // until either side closes
				close(ended)
			})
			for i := range packets {
				if _, err := nc.Write(packets[i].Append(nil)); err != nil {
					t.Fatalf("the connection ended before packet %d: %v", i, err)
				}
				synctest.Wait()
			}
			select {
			case <-ended:
			default:
				t.Error("the connection is still open")
			}
			if packets[0].Kind == zab.KindObserverInfo {
				s.wantLog("zab: a follower sent a packet of kind")
			} else {
				s.wantLog(errUnknownProtocol.Error())
			}
		}))
	}
}

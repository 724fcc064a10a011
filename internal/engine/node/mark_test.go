package node

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"hash/crc32"
	"slices"
	"testing"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/engine/peer"
	"gopherwood/internal/platform/member"
)

// markOfFormat1 is in users' databases, and every later version has to read it.
const markOfFormat1 = "01cdab000000000000ac02040107000000000001000001090000000000020000012200000001e803000000000000010700000000000100050107000000000001000003613a310055920159"

func TestMarkFormat(t *testing.T) {
	one, two := member.MakeID(1, 7), member.MakeID(2, 9)
	m := &Mark{
		ensemble: 0xabcd, position: position{300, 4},
		conf:  &pb.ConfState{Voters: []uint64{uint64(one)}, VotersOutgoing: []uint64{uint64(two)}, AutoLeave: new(true)},
		state: &State{timeMs: 1000, origins: []originState{{one, 5}}, members: []peer.Member{{RaftID: one, ServerID: 1, PeerAddr: "a:1"}}},
	}
	b := m.encode()
	if got := hex.EncodeToString(b); got != markOfFormat1 {
		t.Fatalf("the mark is %s", got)
	}
	got, err := decodeMark(b)
	if err != nil || !slices.Equal(got.encode(), b) || got.position != m.position || got.state.last(one) != 5 {
		t.Errorf("%+v, %v", got, err)
	}
	for i := range b {
		flipped := slices.Clone(b)
		flipped[i] ^= 1
		for _, bad := range [][]byte{flipped, b[:i]} {
			if _, err := decodeMark(bad); !errors.Is(err, errMarkCorrupt) {
				t.Errorf("%x: %v", bad, err)
			}
		}
	}
	later := append([]byte{markFormat + 1}, b[1:len(b)-crc32.Size]...)
	later = binary.LittleEndian.AppendUint32(later, crc32.Checksum(later, markTable))
	if _, err := decodeMark(later); err == nil || errors.Is(err, errMarkCorrupt) {
		t.Errorf("a later format, which must not make the member rejoin: %v", err)
	}
}

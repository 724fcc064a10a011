package node

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"math"

	pb "go.etcd.io/raft/v3/raftpb"

	"gopherwood/internal/platform/fields"
)

// Mark is the position that a Durable machine stores with its state (docs/format/mark.md). An index is not enough: a
// start also needs the membership there, and the origin table, without which resent commands would apply twice.
//
// The origin table may be ahead of the position by a part of the next entry, if the member was stopped in the middle of
// it. When that entry is applied again, those commands are dropped as duplicates.
type Mark struct {
	ensemble uint64
	position
	conf  *pb.ConfState
	state *State
}

// Index is that of the last entry that was applied completely.
func (m *Mark) Index() uint64 { return m.index }

// Ensemble is the ID of the ensemble whose log that entry is in.
func (m *Mark) Ensemble() uint64 { return m.ensemble }

const markFormat = 1

var (
	markTable      = crc32.MakeTable(crc32.Castagnoli)
	errMarkCorrupt = errors.New("its stored position is corrupt")
)

// mark is that of the last applied entry.
func (n *Node) mark() []byte {
	return (&Mark{n.cfg.Ensemble, n.applied, n.confState, n.state}).encode()
}

func (m *Mark) encode() []byte {
	b := binary.LittleEndian.AppendUint64(append(make([]byte, 0, 256), markFormat), m.ensemble)
	b = binary.AppendUvarint(binary.AppendUvarint(b, m.index), m.term)
	for _, ids := range [][]uint64{m.conf.GetVoters(), m.conf.GetLearners(), m.conf.GetVotersOutgoing(), m.conf.GetLearnersNext()} {
		b = binary.AppendUvarint(b, uint64(len(ids)))
		for _, id := range ids {
			b = binary.LittleEndian.AppendUint64(b, id)
		}
	}
	b = m.state.append(append(b, fields.Flag[byte](m.conf.GetAutoLeave(), 1)))
	return binary.LittleEndian.AppendUint32(b, crc32.Checksum(b, markTable))
}

// decodeMark returns errMarkCorrupt, or another error for a later version's mark.
func decodeMark(b []byte) (*Mark, error) {
	end := len(b) - crc32.Size
	if end < 1 || crc32.Checksum(b[:end], markTable) != binary.LittleEndian.Uint32(b[end:]) {
		return nil, errMarkCorrupt
	}
	if b[0] != markFormat {
		return nil, fmt.Errorf("node: the state machine's stored position has format %d, and this version reads only %d; start the version that wrote it", b[0], markFormat)
	}
	d := fields.Decoder{Rest: b[1:end]}
	m := &Mark{ensemble: d.Uint64(), position: position{d.Uvarint(), d.Uvarint()}, conf: &pb.ConfState{}}
	for _, ids := range []*[]uint64{&m.conf.Voters, &m.conf.Learners, &m.conf.VotersOutgoing, &m.conf.LearnersNext} {
		for range d.Count(math.MaxInt, 8) {
			*ids = append(*ids, d.Uint64())
		}
	}
	m.conf.AutoLeave = new(d.Uvarint() == 1)
	var err error
	if m.state, err = ReadState(bytes.NewReader(d.Rest)); err != nil || d.Failed() {
		return nil, errMarkCorrupt
	}
	return m, nil
}

// advanceMark returns the mark with the commands of the steps in its origin table.
func advanceMark(mark []byte, applied []step) []byte {
	if len(applied) == 0 {
		return mark
	}
	m, err := decodeMark(mark)
	if err != nil {
		panic(invariant("own mark: %v", err))
	}
	for _, s := range applied {
		m.state.advance(s.command.Origin, s.number+s.count-1)
	}
	return m.encode()
}

// IsComplete reports whether a mark is that of a whole state, and not of an interrupted Install.
func IsComplete(mark []byte) bool {
	m, err := decodeMark(mark)
	return err == nil && m.index > 0
}

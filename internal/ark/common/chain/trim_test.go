package chain

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
)

// trim requests the trim of a chunk after a truncation. Its answer is logged as "trim".
func (l *testChain) trim(chunk ChunkID, truncations uint64) {
	l.targets[1].Write(l.now, Write{Chain: l.chain.Version, Chunk: chunk, Change: Change{Truncate: true}, Truncations: truncations, Trim: true, From: "trim"})
}

// writeAfter is a write to chunk a by client 1, which knows of a truncation.
func (l *testChain) writeAfter(seq, truncations uint64) {
	l.request(Write{Request: Request{Client: 1, Seq: seq, IssuedAt: l.time()}, Chain: l.chain.Version, Chunk: "a", Truncations: truncations})
}

func TestTrimHappensOnce(t *testing.T) {
	l := newTestChain(t, topology.Serving, topology.Serving)
	l.write(1, 1, "a")
	l.run()
	l.log = nil
	l.trim("a", 5)
	l.trim("a", 5)
	l.run()
	l.want("2 has a in 1.2", "1 has a in 1.2", "trim: ok", "trim: ok")
	l.write(1, 1, "a") // the chunk still remembers it
	l.run()
	l.want("1.1: ok")

	l.writeAfter(2, 0) // a writer that has not heard of the truncation
	l.run()
	l.log = nil
	l.trim("a", 5)
	l.run()
	l.want("trim: ok")
	if truncations := l.targets[2].chunks["a"].committed.Truncations; truncations != 5 {
		t.Errorf("the next head knows of truncation %d", truncations)
	}
	l.trim("a", 6)
	l.run()
	l.want("2 has a in 1.4", "1 has a in 1.4", "trim: ok")
}

func TestTrimWaitsForAWrite(t *testing.T) {
	for truncations, want := range map[uint64][]string{
		4: {"1 has a in 1.1", "1.1: ok", "1 has a in 1.2", "trim: ok"},
		5: {"1 has a in 1.1", "1.1: ok", "trim: ok"}, // the trim is late, and spares newer data
		6: {"1 has a in 1.1", "1.1: ok", "trim: ok"},
	} {
		l := newTestChain(t, topology.Serving)
		l.writeAfter(1, truncations)
		l.trim("a", 5)
		l.want()
		l.run()
		l.want(want...)
	}
}

func TestWaitingTrimsAreBounded(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	l.write(1, 1, "a")
	for range maxWaiting + 1 {
		l.trim("a", 5)
	}
	l.want("trim: busy")
}

func TestTrimCreatesNoChunk(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	l.trim("a", 5)
	l.run()
	l.want("trim: ok")
	if n := len(l.targets[1].chunks); n != 0 {
		t.Errorf("%d chunks", n)
	}
	l.request(Write{Request: Request{Client: 1, Seq: 1, IssuedAt: l.time()}, Chain: 1, Chunk: "a", Change: Change{Remove: true}})
	l.trim("a", 5)
	l.run()
	l.want("1 has a in 1.1", "1.1: ok", "trim: ok")
}

func TestExpired(t *testing.T) {
	l := newTestChain(t, topology.Serving)
	lease := l.time()
	write := func(client uint64) {
		l.request(Write{Request: Request{Client: client, Seq: 1, IssuedAt: lease}, Chain: 1, Chunk: "a", Expires: lease})
	}
	write(1)
	write(2) // waits, and meanwhile the lease ends
	l.now++
	l.renewLeases()
	write(1) // Expired would claim that it is never applied
	l.run()
	l.want("1 has a in 1.1", "1.1: ok", "1.1: ok", "2.1: expired")
	if l.answer.Time <= lease {
		t.Errorf("the answer has the time %d, within the lease", l.answer.Time)
	}
	write(1)
	write(3)
	l.run()
	l.want("1.1: ok", "3.1: expired")
}

func TestChangeValid(t *testing.T) {
	const size = 2 * MaxPieces * 2
	data, two := []byte("abc"), []Piece{{Length: 1}, {Offset: size - 2, Length: 2}}
	var many []Piece
	for i := range int64(MaxPieces + 1) {
		many = append(many, Piece{Offset: 2 * i, Length: 1})
	}
	for name, c := range map[string]Change{
		"plain":           {Offset: 7, Data: data},
		"truncate":        {Truncate: true, Offset: 7},
		"pieces":          {Pieces: two, Data: data},
		"pieces touch":    {Pieces: []Piece{{Length: 1}, {Offset: 1, Length: 2}}, Data: data},
		"the most pieces": {Pieces: many[1:], Data: make([]byte, MaxPieces)},
	} {
		if !c.Valid(size) {
			t.Errorf("%s is refused", name)
		}
	}
	for name, c := range map[string]Change{
		"truncate with data":    {Truncate: true, Data: data},
		"truncate with pieces":  {Truncate: true, Pieces: two},
		"truncate whole":        {Truncate: true, Whole: true},
		"truncate and remove":   {Truncate: true, Remove: true},
		"too little data":       {Pieces: two, Data: data[1:]},
		"too much data":         {Pieces: two[1:], Data: data},
		"pieces with an offset": {Pieces: two, Data: data, Offset: 1},
		"whole pieces":          {Pieces: two, Data: data, Whole: true},
		"pieces and remove":     {Pieces: two, Data: data, Remove: true},
		"out of order":          {Pieces: []Piece{two[1], two[0]}, Data: data},
		"overlap":               {Pieces: []Piece{{Length: 2}, {Offset: 1, Length: 1}}, Data: data},
		"empty piece":           {Pieces: []Piece{{}, {Length: 3}}, Data: data},
		"negative offset":       {Pieces: []Piece{{Offset: -1, Length: 3}}, Data: data},
		"beyond the chunk":      {Pieces: []Piece{{Offset: size - 2, Length: 3}}, Data: data},
		"overflow":              {Pieces: []Piece{{Offset: 1<<63 - 1, Length: 3}}, Data: data},
		"too many pieces":       {Pieces: many, Data: make([]byte, len(many))},
	} {
		if c.Valid(size) {
			t.Errorf("%s is accepted", name)
		}
	}
}

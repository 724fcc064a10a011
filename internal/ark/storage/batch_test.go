package storage

import (
	"bytes"
	"errors"
	"math"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
)

func (a *testServer) readPieces(q *wire.ReadsRequest) (results []wire.PieceResult, data []byte, err error) {
	var answer wire.ReadsResponse
	data = make([]byte, wire.MaxBatchBytes)
	n, err := a.Call(a.Context(), wire.KindReads, q, nil, &answer, data)
	return answer.Results, data[:n], err
}

func TestInvalidReads(t *testing.T) {
	a := startTestServer(t)
	for name, pieces := range map[string][]wire.Piece{
		"negative offset":         {{Offset: -1, Bytes: 1}},
		"offset beyond any chunk": {{Offset: chunkstore.MaxChunkBytes + 1, Bytes: 1}},
		"offset that overflows":   {{Offset: math.MaxInt64, Bytes: 1}},
		"empty piece":             {{Bytes: 1}, {}},
		"negative size":           {{Bytes: 2}, {Bytes: -1}},
		"sizes that overflow":     {{Bytes: math.MaxInt}, {Bytes: math.MaxInt}, {Bytes: 3}},
		"too many bytes":          {{Bytes: wire.MaxBatchBytes}, {Bytes: 1}},
		"too many pieces":         slices.Repeat([]wire.Piece{{Bytes: 1}}, wire.MaxBatch+1),
	} {
		_, err := a.Call(t.Context(), wire.KindReads, &wire.ReadsRequest{Pieces: pieces}, nil, nil, nil)
		if r, ok := errors.AsType[*wire.Refusal](err); !ok || r.Code != wire.Invalid {
			t.Errorf("%s: %v", name, err)
		}
	}
	_, _, err := a.readPieces(&wire.ReadsRequest{FileSystem: a.fileSystem + 1, Pieces: []wire.Piece{{Bytes: 1}}})
	if r, ok := errors.AsType[*wire.Refusal](err); !ok || r.Code != wire.ErrForeign.Code {
		t.Errorf("another file system: %v", err)
	}
	for _, n := range []int{0, wire.MaxBatch} {
		results, _, err := a.readPieces(&wire.ReadsRequest{Pieces: slices.Repeat([]wire.Piece{{Bytes: wire.MaxBatchBytes / wire.MaxBatch}}, n)})
		if err != nil || len(results) != n {
			t.Errorf("%d pieces: %d results, %v", n, len(results), err)
		}
	}
}

// TestPieceStatuses: each piece has its own result, and the request leaves nothing of the read budget in use.
func TestPieceStatuses(t *testing.T) {
	a := startTestServer(t)
	chunk := bytes.Repeat([]byte("0123456789"), 10_000)
	if err := a.write(wire.ChunkID(7, 0), chain.Change{}, chunk); err != nil {
		t.Fatal(err)
	}
	pieces := []wire.Piece{
		{Version: 1, Inode: 7, Offset: 99_999, Bytes: 2},
		{Version: 1, Inode: 7, Index: 1, Bytes: 1},
		{Version: 2, Inode: 7, Bytes: 1},
		{Version: 1, Chain: 99, Inode: 7, Bytes: 1},
	}
	want := []wire.PieceStatus{wire.PieceShort, wire.PieceShort, wire.PieceMoved, wire.PieceMoved}
	for i := range 2*chunkstore.MaxBatch + 1 { // several waves
		pieces, want = append(pieces, wire.Piece{Version: 1, Inode: 7, Offset: int64(99_000 - 701*i), Bytes: 1000 - i}), append(want, wire.PieceRead)
	}
	// On a busy machine the lease may lapse, or pieces be postponed.
	promptly.Until(a, "every piece has its status", func() bool {
		results, data, err := a.readPieces(&wire.ReadsRequest{Pieces: pieces})
		if err != nil || len(results) != len(pieces) {
			t.Fatalf("%d results, %v", len(results), err)
		}
		got := slices.Repeat([]wire.PieceStatus{wire.PiecePostponed}, len(pieces))
		for _, r := range results {
			p, ok := pieces[r.Piece], false
			if got[r.Piece] = r.Status; r.Status != wire.PieceRead {
				continue
			}
			part := chunk[p.Offset:][:p.Bytes]
			if data, ok = bytes.CutPrefix(data, part); !ok || r.Sum != sum.Of(part) {
				t.Fatalf("%+v has wrong data, or a wrong checksum", p)
			}
		}
		return slices.Equal(got, want)
	})
	disk := a.targets.get(id).disk
	promptly.Until(a, "the read budget is free", func() bool { return disk.reads.TryAcquire(readBytes) })
}

package masters

import (
	"context"
	"fmt"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// inlineMover moves inline data to chunks. Several servers may move the same file at once, and stop at any point.
//
// A late write must not replace what a client has written since the move. All writes of a move therefore are the same request
// to the chain, with the move's identity as its number and its time: the chain applies it once, and refuses it when it no longer
// remembers that.
type inlineMover struct{ obstacles }

// move returns nil when the file no longer has inline data, or may be worth another attempt.
func (im inlineMover) move(ctx context.Context, id namespace.Inode) error {
	ctx, cancel := context.WithTimeout(ctx, moveTimeout)
	defer cancel()
	for begin := (wire.Command{Op: wire.OpBeginMove, Inode: id}); ; {
		if _, err := im.call(ctx, &begin); err != nil {
			return err
		}
		v := im.m.state.read()
		a, _ := v.names.Stat(id)
		data := v.contentsAt(0).Inline().Read(id)
		if v.release(); a.Moving == 0 || len(data) == 0 {
			return im.m.checkReads()
		}
		answer, err := im.write(ctx, &a, data)
		switch {
		case err != nil:
			return wire.Refused(wire.NotReady, "a small file can't be moved to its chain: %v", err)
		case answer.NoSpace:
			return wire.ErrNoRoomToMove
		case answer.Outcome == chain.Late:
			begin.ID, begin.Time = a.Moving, answer.Time
		case answer.Outcome != chain.OK:
			return wire.Refused(wire.NotReady, "a small file can't be moved to its chain, which is changing")
		default:
			_, err = im.call(ctx, &wire.Command{Op: wire.OpFinishMove, Inode: id, ID: a.Moving, Time: answer.Time})
			return err
		}
	}
}

func (im inlineMover) write(ctx context.Context, a *namespace.Attr, data []byte) (answer wire.WriteResponse, err error) {
	f, _ := im.m.state.currentCluster()
	table := f.Tables[a.Layout.Table].Chains
	c := &f.Chains[table[a.Layout.Chain(0, len(table))]]
	if !c.Writable() {
		return answer, fmt.Errorf("chain %d is not writable: see gopherwood ark status", c.ID)
	}
	_, err = im.peers.Call(ctx, c.Head(), wire.KindWrite, &wire.WriteRequest{
		Request: chain.Request{Client: moveClient, Seq: a.Moving, IssuedAt: int64(a.Moving)}, Chain: c.ID, Version: c.Version, Chunk: wire.ChunkID(a.ID, 0),
		Change: chain.Change{Whole: true}, Sum: sum.Of(data), FileSystem: f.ID, Truncations: a.Truncations,
	}, data, &answer, nil)
	return answer, err
}

package ark

import (
	"context"
	"fmt"
	"strings"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// firstProtocol writes files with the requests of 0.2.0, whose commands can make no holes, and are slow for many files.
type firstProtocol struct{ router *routing.Router }

func (f *fleet) dialFirstProtocol() *firstProtocol {
	router := routing.New(strings.Split(f.Connect(), ","), &wire.Dialer{})
	f.Cleanup(router.Close)
	f.must(router.Refresh(f.Context()))
	return &firstProtocol{router}
}

// write creates a file that has data at each of some rising offsets, within one chunk each.
func (p *firstProtocol) write(ctx context.Context, name string, data []byte, offsets ...int64) error {
	ctx, cancel := context.WithTimeout(ctx, stepLimit)
	defer cancel()
	session, err := p.command(ctx, &wire.Command{Op: wire.OpOpenSession})
	if err != nil {
		return err
	}
	id := session.Session
	created, err := p.command(ctx, &wire.Command{Op: wire.OpCreate, Session: id, Seq: 1, Path: name, Mode: 0o644})
	if err != nil {
		return err
	}
	file, length := &created.Files[0], int64(0)
	for i, off := range offsets {
		request := chain.Request{Client: id << 16, Seq: uint64(i + 1), IssuedAt: max(session.Time, created.Time)}
		if err := p.writeAt(ctx, file, request, data, off); err != nil {
			return err
		}
		length = off + int64(len(data))
	}
	_, err = p.command(ctx, &wire.Command{Op: wire.OpClose, Session: id, Seq: 2, Inode: file.ID, Length: length})
	if err != nil {
		return err
	}
	return p.router.Call(ctx, wire.KindCommand, &wire.Command{Op: wire.OpCloseSession, Session: id, Seq: 3}, &wire.Result{})
}

func (p *firstProtocol) command(ctx context.Context, cmd *wire.Command) (*wire.Result, error) {
	d := &wire.Result{}
	err := p.router.Call(ctx, wire.KindCommand, cmd, d)
	if err == nil && (d.Error != 0 || d.Text != "" || d.NoSession) {
		err = fmt.Errorf("command %d: %+v", cmd.Op, d)
	}
	return d, err
}

// writeAt repeats a write until its chain accepts it.
func (p *firstProtocol) writeAt(ctx context.Context, a *namespace.Attr, r chain.Request, data []byte, off int64) error {
	index := off / chunkBytes
	w := &wire.WriteRequest{
		Request: r, Chunk: wire.ChunkID(a.ID, uint32(index)), Sum: sum.Of(data),
		Change: chain.Change{Offset: off % chunkBytes, Data: data},
	}
	for {
		var answer wire.WriteResponse
		var err error
		cluster, _ := p.router.Cluster()
		table := cluster.Tables[a.Layout.Table].Chains
		at := cluster.Chains[table[a.Layout.Chain(uint64(index), len(table))]]
		w.Chain, w.Version = at.ID, at.Version
		if link := p.router.Server(at.Head().Slot().Server()); link != nil {
			if _, err = link.Call(ctx, wire.KindWrite, w, data, &answer, nil); err == nil && answer.Outcome == chain.OK {
				return nil
			}
		}
		time.Sleep(lookEvery)
		if p.router.Refresh(ctx) != nil {
			return fmt.Errorf("write to chain %d: %+v, %v", at.ID, answer, err)
		}
	}
}

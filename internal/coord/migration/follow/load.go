package follow

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"

	"gopherwood/internal/coord/migration/zab"
	"gopherwood/internal/coord/migration/zkdata"
	"gopherwood/internal/coord/state/tree"
)

// loading is a ZooKeeper snapshot on its way into the log. It is fuzzy: it may reflect some of the transactions that
// follow it, and is exact once the last of those is applied.
type loading struct {
	tree *tree.Tree
	im   *tree.Importer
	from int64
}

// ErrInexact is wrapped by the error of a link whose fuzzy snapshot did not become consistent.
var ErrInexact = errors.New("ZooKeeper's state cannot be loaded")

func (l *link) load(r *zab.Reader, zxid int64) error {
	if err := l.checkSnapshot(); err != nil {
		return err
	}
	l.f.updateStatus(func(a *Status) { a.Snapshots++ })
	t := tree.New(tree.Options{})
	l.loading = &loading{tree: t, im: t.Import(zxid), from: zxid}
	l.timeout = maxReadTimeout
	if err := errors.Join(zkdata.ReadState(r.Reader, l.loading.im), zab.EndOfState(r.Reader)); err != nil {
		return err
	}
	return l.from.verifySnapshot(t)
}

func (s *loading) apply(x *tree.Txn) error {
	if x.Zxid <= s.from {
		return nil
	}
	return s.im.Apply(x)
}

// checkSnapshot returns why the tree would refuse a snapshot now, or nil.
func (l *link) checkSnapshot() error {
	if s, _ := l.f.state(); s.Change != 0 {
		return errInDoubt
	}
	return nil
}

// stage sends the state through the log and begins to follow with it.
func (l *link) stage(s *loading, c *tree.Command) error {
	sum, err := s.im.Settle()
	if err != nil {
		return fmt.Errorf("%w: %w", ErrInexact, err)
	}
	v := s.tree.View()
	defer v.Close()
	c.Sum = sum
	if err := l.stageFor(c, v); err != nil {
		return err
	}
	if err := l.checkSnapshot(); err != nil { // the voters may have proposed the change meanwhile
		return err
	}
	if err := l.proposeAndWait(c.Append(nil)); err != nil {
		return cmp.Or(l.checkSnapshot(), err) // or even since that check
	}
	return nil
}

// stageTxn imports a transaction that is too large for one log entry.
func (l *link) stageTxn(txn []byte) error {
	c := &tree.Command{Kind: tree.KindImportStaged}
	if err := l.stageFor(c, bytes.NewReader(txn)); err != nil {
		return err
	}
	return l.proposeAndWait(c.Append(nil))
}

// stageFor stages bytes, and makes c refer to them.
func (l *link) stageFor(c *tree.Command, from io.WriterTo) error {
	s := &stager{l: l, id: rand.Uint64() | 1}
	w := bufio.NewWriterSize(s, stageBytes)
	if _, err := from.WriteTo(w); err != nil {
		return err
	}
	if err := w.Flush(); err != nil {
		return err
	}
	c.Stage, c.Offset = s.id, s.size
	return nil
}

// stager writes into the log.
type stager struct {
	l    *link
	id   uint64
	size uint64
}

// Write implements io.Writer.
func (s *stager) Write(p []byte) (n int, err error) {
	for piece := range slices.Chunk(p, stageBytes) {
		c := &tree.Command{Kind: tree.KindStage, Stage: s.id, Offset: s.size, Data: piece}
		if err := s.l.proposeAndWait(c.Append(nil)); err != nil {
			return n, err
		}
		s.size += uint64(len(piece))
		n += len(piece)
	}
	return n, nil
}

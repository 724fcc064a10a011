package follow

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"

	"gopherwood/internal/migration/zab"
	"gopherwood/internal/migration/zkdata"
	"gopherwood/internal/state/tree"
)

// loading is ZooKeeper's whole state, on its way into the log. It may show some of the transactions that follow it, and is
// exact when the last of those was applied.
type loading struct {
	tree *tree.Tree
	im   *tree.Importer
	from int64
}

// ErrInexact is wrapped by the reason why a link has ended whose state did not become exact.
var ErrInexact = errors.New("ZooKeeper's state cannot be loaded")

func (l *link) load(r *zab.Reader, zxid int64) error {
	doubt := false
	l.e.Read(func(t *tree.Tree) {
		f, _ := t.Following()
		doubt = f.Change != 0
	})
	if doubt {
		return errDoubt // it would not say whether the change was committed
	}
	l.f.note(func(a *Account) { a.Zxid, a.Snapshots = zxid, a.Snapshots+1 })
	t := tree.New(tree.Options{})
	l.loading = &loading{tree: t, im: t.Import(zxid), from: zxid}
	l.patience = silence
	if err := errors.Join(zkdata.ReadState(r.Reader, l.loading.im), zab.EndOfState(r.Reader)); err != nil {
		return err
	}
	return l.from.proves(t)
}

func (s *loading) apply(x *tree.Txn) error {
	if x.Zxid <= s.from {
		return nil
	}
	return s.im.Apply(x)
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
	return l.stageFor(c, v)
}

// stageTxn takes over a transaction that is too long for one entry of the log.
func (l *link) stageTxn(txn []byte) error {
	return l.stageFor(&tree.Command{Kind: tree.KindImportStaged}, bytes.NewReader(txn))
}

// stageFor stages bytes, and proposes the command that is about them.
func (l *link) stageFor(c *tree.Command, from io.WriterTo) error {
	w := &stager{l: l, id: rand.Uint64() | 1}
	if _, err := from.WriteTo(w); err != nil {
		return err
	}
	if err := w.flush(); err != nil {
		return err
	}
	c.Stage, c.Offset = w.id, uint64(w.size)
	return l.settle(c.Append(nil))
}

// stager writes into the log.
type stager struct {
	l    *link
	id   uint64
	size int64
	buf  []byte
}

// Write implements io.Writer.
func (w *stager) Write(p []byte) (int, error) {
	for rest := p; len(rest) > 0; {
		n := min(len(rest), stageBytes-len(w.buf))
		w.buf, rest = append(w.buf, rest[:n]...), rest[n:]
		if len(w.buf) == stageBytes {
			if err := w.flush(); err != nil {
				return len(p) - len(rest), err
			}
		}
	}
	return len(p), nil
}

func (w *stager) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	c := &tree.Command{Kind: tree.KindStage, Stage: w.id, Offset: uint64(w.size), Data: w.buf}
	w.size += int64(len(w.buf))
	w.buf = w.buf[:0]
	return w.l.settle(c.Append(nil))
}

var _ io.Writer = (*stager)(nil)

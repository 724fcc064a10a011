package archive

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path/filepath"

	"gopherwood/internal/coord/history/changelog"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/coord/treerecovery"
)

// errBroken says that reading has found the changes to end before the point that was wanted. The catalog knows why.
var errBroken = errors.New("the changes are incomplete")

// walk reads the changes of a run from one zxid up to another that the run is believed to cover.
type walk struct {
	to     int64
	record func(changelog.Record) error
	// advanced, if not nil, is called after each block with the zxid reached.
	advanced func(zxid int64) error

	zxid int64 // reached so far
	done bool
}

func (w *walk) run(ctx context.Context, c *catalog, r run) error {
	for _, s := range r {
		if w.done = w.done || w.zxid == w.to; w.done {
			return nil
		}
		if s.start.through > w.zxid {
			break
		}
		if s.end.through < w.zxid {
			continue
		}
		var err error
		s.scan(c.fs, c.dir, func(b *block) bool {
			if err = ctx.Err(); err == nil {
				err = w.block(s, b)
			}
			return err == nil && !w.done
		})
		if err != nil {
			return err
		}
	}
	if !w.done {
		return errBroken
	}
	return nil
}

func (w *walk) block(s *segment, b *block) error {
	if b.through < w.zxid {
		return nil
	}
	records, err := b.records()
	for err == nil && len(records) > 0 && !w.done {
		var r changelog.Record
		if r, records, err = changelog.Next(records); err != nil || r.Zxid() <= w.zxid {
			continue
		}
		if w.done = r.Zxid() > w.to; w.done {
			break
		}
		w.zxid = r.Zxid()
		err = w.record(r)
	}
	if err != nil {
		return damaged(s.name(), err)
	}
	w.zxid, w.done = min(b.through, w.to), b.through >= w.to
	if w.advanced != nil {
		return w.advanced(w.zxid)
	}
	return nil
}

// state is a backup's tree, which may have been rolled forward.
type state struct {
	tree         *tree.Tree
	forward      *tree.Forward
	transactions int   // applied since the backup
	lastChangeMs int64 // the timestamp of the last of them
}

// load reads a backup. If it is damaged, that is also recorded in b.
func (c *catalog) load(o tree.Options, b *backup) (s *state, err error) {
	err = c.readBackup(b, func(r io.Reader) error {
		t, _, err := treerecovery.LoadTree(o, r)
		if err == nil && t.LastZxid() != b.zxid {
			err = fmt.Errorf("it ends at zxid %#x, which is not what its name says", t.LastZxid())
		}
		s = &state{tree: t, forward: tree.NewForward(t)}
		return err
	})
	return s, err
}

// readBackup passes a backup file to read, which may be nil, and verifies its checksum. Damage is also recorded in b.
func (c *catalog) readBackup(b *backup, read func(io.Reader) error) (err error) {
	defer func() {
		if err != nil {
			b.damage = damaged(b.name(), err)
			err = b.damage
		}
	}()
	f, err := c.fs.Open(filepath.Join(c.dir, b.name()))
	if err != nil {
		return err
	}
	defer f.Close()
	sum := crc32.New(castagnoli)
	if read != nil {
		if err := read(io.TeeReader(f, sum)); err != nil {
			return err
		}
	}
	if _, err := io.Copy(sum, f); err != nil {
		return err
	}
	if sum.Sum32() != b.sum {
		return errors.New("its checksum is wrong")
	}
	return nil
}

// rollForward applies the changes of a chain to s, up to a zxid. After an error s is of no use.
func (c *catalog) rollForward(ctx context.Context, ch *chain, s *state, to int64) error {
	w := walk{to: to, zxid: s.tree.LastZxid(), record: func(r changelog.Record) error {
		tx, err := r.Decode(nil)
		if err != nil {
			return err
		}
		s.transactions, s.lastChangeMs = s.transactions+1, tx.TimeMs
		return s.forward.Apply(&tx)
	}}
	w.done = to == w.zxid
	err := w.run(ctx, c, ch.runFrom(w.zxid))
	s.forward.Advance(w.zxid)
	return err
}

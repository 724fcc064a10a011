package treerecovery

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"time"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/lineage"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/replica"
)

// zxidFloor returns a zxid above all that an ensemble can have given out which was at zxid at the time then.
func zxidFloor(zxid int64, then, now time.Time) int64 {
	return lineage.Floor(zxid, lineage.ZxidsPerMs, then, now)
}

// writeNewHistory writes the snapshot of t after tree.BeginHistory.
func writeNewHistory(t *tree.Tree, floor int64, w io.Writer) error {
	tree.BeginHistory(t, floor)
	v := t.View()
	defer v.Close()
	_, err := v.WriteTo(w)
	return err
}

// replayer applies a survivor's log to a tree. Its View is the beginning of the new history.
type replayer struct {
	tree      *tree.Tree
	lastWrite time.Time
	ours      bool  // the data are known to be a tree's: older data directories don't say
	err       error // of the first command that could not be read
	summary   recovery.TreeSummary
	lastZxid  int64 // of the old ensemble

	cmd tree.Command
	res tree.Result
}

// Restore implements replica.StateMachine.
func (r *replayer) Restore(state io.Reader) error {
	in := bufio.NewReader(state)
	if r.ours = r.ours || tree.IsSnapshot(in); !r.ours {
		return recovery.ErrOtherService
	}
	return r.tree.Restore(in)
}

// Apply implements replica.StateMachine.
func (r *replayer) Apply(c replica.Command) any {
	if r.err != nil {
		return nil
	}
	if err := r.cmd.Decode(c.Data); err != nil {
		r.err = fmt.Errorf("this version can't read entry %d; use the version that the server ran: %w", c.Index, err)
		return nil
	}
	switch r.cmd.Kind {
	case tree.KindCreateSession, tree.KindConfig, tree.KindFollow, tree.KindRestore:
		r.ours = true
	}
	r.tree.Replay(tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin)}, &r.cmd, &r.res)
	return nil
}

// View implements replica.StateMachine.
func (r *replayer) View() (replica.View, error) {
	if !r.ours {
		return nil, recovery.ErrOtherService
	}
	if r.err != nil {
		return nil, r.err
	}
	last := r.tree.LastZxid()
	r.lastZxid = last
	sessions := tree.BeginHistory(r.tree, zxidFloor(last, r.lastWrite, time.Now()))
	r.summary = recovery.TreeSummary{LastZxid: fmt.Sprintf("%#x", last), Znodes: r.tree.NodeCount(), SessionsEnded: sessions}
	return r.tree.View(), nil
}

// ReadData returns the tree in the data directory of a stopped server.
func ReadData(dir string, o tree.Options) (*tree.Tree, error) {
	r := &replayer{tree: tree.New(o), ours: true}
	_, err := offline.Read(dir, r)
	return r.tree, cmp.Or(r.err, err)
}

// ReadBackup is LoadTree that also takes old backups, which do not name their service.
func ReadBackup(backup io.Reader, o tree.Options) (*tree.Tree, error) {
	r := &replayer{tree: tree.New(o), ours: true}
	_, err := offline.ReadBackup(backup, r)
	return r.tree, err
}

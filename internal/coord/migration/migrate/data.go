package migrate

import (
	"fmt"
	"io"

	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/engine/replica"
)

// machine applies a server's log to a tree without clients.
type machine struct {
	tree *tree.Tree
	cmd  tree.Command
	res  tree.Result
}

// Apply implements replica.StateMachine.
func (m *machine) Apply(c replica.Command) any {
	if err := m.cmd.Decode(c.Data); err != nil {
		panic(fmt.Sprintf("migrate: entry %d of term %d holds a command that this version cannot read: %v", c.Index, c.Term, err))
	}
	m.tree.Replay(tree.Env{Index: c.Index, Term: c.Term, TimeMs: c.TimeMs, ClockMs: c.ClockMs, Origin: uint64(c.Origin)}, &m.cmd, &m.res)
	return nil
}

// View implements replica.StateMachine.
func (m *machine) View() (replica.View, error) { return m.tree.View(), nil }

// Restore implements replica.StateMachine.
func (m *machine) Restore(r io.Reader) error { return m.tree.Restore(r) }

// ReadData returns the state in the data directory of a stopped server.
func ReadData(dir string, o tree.Options) (*tree.Tree, error) {
	m := &machine{tree: tree.New(o)}
	_, err := offline.Read(dir, m)
	return m.tree, err
}

// ReadBackup returns the state in a backup.
func ReadBackup(r io.Reader, o tree.Options) (*tree.Tree, error) {
	m := &machine{tree: tree.New(o)}
	_, err := offline.ReadBackup(r, m)
	return m.tree, err
}

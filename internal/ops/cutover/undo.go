package cutover

import (
	"context"
	"errors"
	"fmt"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
)

// AllGone declares every ZooKeeper gone. Only Undo accepts it.
const AllGone Gone = "all"

// UndoOptions say how to undo a rollback.
type UndoOptions struct {
	Gone   Gone // servers that can't be asked whether they run
	DryRun bool
}

// Undo has an ensemble that stopped serving for a rollback serve again, unless a ZooKeeper may have taken over.
func (m *Migration) Undo(ctx context.Context, o UndoOptions) (*adminserver.Migration, error) {
	if err := m.nobodyLeads(ctx, o.Gone); err != nil {
		return nil, err
	}
	return m.Ensemble.Step(ctx, "/lead", nil)
}

// nobodyLeads is nil if no ZooKeeper can be leading.
func (m *Migration) nobodyLeads(ctx context.Context, gone Gone) error {
	s, err := m.Ensemble.Status(ctx)
	if err != nil {
		return err
	}
	lines, _ := member.ParseConfig(s.Servers)
	if len(lines) == 0 && gone != AllGone {
		return errors.New(`this ensemble knows no ZooKeeper any more, so it can't see whether one has started on the files: make sure that none runs, and say so with --gone all`)
	}
	for _, id := range lines.IDs() {
		l := lines[id]
		if gone == AllGone || gone.has(id) || m.ZooKeeper.IsDown(l) {
			continue
		}
		switch mode := migrate.SrvrField(m.ZooKeeper.Srvr(ctx, l), "Mode: "); mode {
		case "leader", "standalone":
			return fmt.Errorf("ZooKeeper's server %d leads already (%s), and a second ensemble would go on from the same data; stop ZooKeeper's servers first", id, l.ClientAddr())
		case "":
			return fmt.Errorf("ZooKeeper's server %d (%s) does not say whether it leads: stop it, or if it is gone for certain say so with --gone %d", id, l.Host, id)
		}
	}
	return nil
}

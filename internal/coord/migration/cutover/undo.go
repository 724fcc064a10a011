package cutover

import (
	"context"

	"gopherwood/internal/coord/admin/adminserver"
)

// Undo has an ensemble that stopped serving for a rollback serve again, unless a ZooKeeper may have taken over. A dry
// run returns no status.
func (m *Migration) Undo(ctx context.Context) (*adminserver.Migration, error) {
	return result(ctx, m, m.undo)
}

func (m *Migration) undo(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.leaderStatus(ctx)
	if err == nil {
		err = m.Gone.check(oldLines(s), true)
	}
	switch {
	case err != nil:
		return nil, err
	case isLeading(s):
		m.sayf("no rollback is pending")
		return s, nil
	case !isPending(s):
		return nil, outOfOrder("there is no rollback to undo", s, s.Next())
	}
	f := &findings{}
	checkNobodyLeads(f, s, m.look(ctx, s, m.Gone), m.Gone)
	f.unverifiedf("", "whether ZooKeeper has accepted writes since the rollback began; undoing it discards those")
	if proceed, err := m.decide(ctx, f, "have this ensemble serve again"); !proceed {
		return nil, err
	}
	return m.step(ctx, "/lead", nil, isLeading)
}

// checkNobodyLeads reports each ZooKeeper that may accept writes, now or soon. After a rollback by reconfig that includes
// standby servers, which become voters when they apply it.
func checkNobodyLeads(f *findings, s *adminserver.Migration, servers oldServers, gone Gone) {
	if len(servers) == 0 && gone != AllGone {
		f.errorf("make sure that none runs, and pass --gone all", "this ensemble does not know the old servers, so it can't see whether one has started on the files")
	}
	for _, z := range servers {
		switch {
		case z.votes():
			f.errorf("stop all old servers first", "old server %v serves as %s, so there would be two ensembles", z, z.mode)
		case !z.mayRun(), s.State == "returned" && (z.mode == "observer" || z.standby && !z.answers):
		case z.runs():
			f.errorf("stop all old servers first", "old server %v is running, and may take over", z)
		default:
			f.errorf("stop it; if it is gone for certain, pass --gone "+joinIDs([]uint64{z.ID}), "old server %v can't be reached, and may have taken over", z)
		}
	}
}

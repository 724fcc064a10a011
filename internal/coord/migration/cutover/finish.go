package cutover

import (
	"context"
	"slices"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
)

// Finish releases the standby servers, and returns the ensemble's status then. A dry run returns no status.
func (m *Migration) Finish(ctx context.Context) (*adminserver.Migration, error) {
	return result(ctx, m, m.finish)
}

func isFinished(s *adminserver.Migration) bool { return isLeading(s) && !s.MayFollow }

func (m *Migration) finish(ctx context.Context) (*adminserver.Migration, error) {
	s, err := m.leaderStatus(ctx)
	switch {
	case err != nil:
		return nil, err
	case isFinished(s):
		m.sayf("the migration is already finished")
		return s, nil
	case !isLeading(s):
		return nil, outOfOrder("the migration can't be finished", s, s.Next())
	}
	f := &findings{}
	checkFinish(f, s, m.look(ctx, s, ""), m.Force)
	if proceed, err := m.decide(ctx, f, "release the standby servers"); !proceed {
		return nil, err
	}
	return m.step(ctx, "/finish", nil, isFinished)
}

// checkFinish reports the clients that would be cut off, and old servers that are an ensemble of their own.
func checkFinish(f *findings, s *adminserver.Migration, servers oldServers, force bool) {
	severity, orForce := preflight.Error, "; or pass --force"
	if force {
		severity, orForce = preflight.Warning, ""
	}
	for _, z := range servers {
		isRival := slices.ContainsFunc(s.Rivals, func(r adminserver.Rival) bool { return r.ID == z.ID })
		if isRival || z.votes() && !z.standby {
			f.add(severity, "stop it first"+orForce, "old server %v is part of a second ensemble, which finish would no longer fence", z)
		}
		switch n := s.Clients[z.ID]; {
		case n > 0 && z.down:
			f.warnf("", "sessions on old server %v, which is stopped: %d; they expire unless their clients connect to the new servers", z, n)
		case n > 0:
			f.add(severity, "move those clients to the new servers"+orForce, "sessions on old server %v, which finish would cut off: %d", z, n)
		}
	}
}

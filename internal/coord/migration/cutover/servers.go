package cutover

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/migrate"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/lists"
	"gopherwood/internal/platform/member"
)

// oldServer is what can be seen of one ZooKeeper server.
type oldServer struct {
	member.Line
	gone    bool   // the operator says so, and nothing contradicts that
	standby bool   // it is connected to the ensemble
	answers bool   // to srvr
	down    bool   // its ports refuse connections
	mode    string // "" while it does not serve
	version string // likewise
}

// oldServers are in the order of their IDs.
type oldServers []oldServer

// look asks all of ZooKeeper's servers how they are.
func (m *Migration) look(ctx context.Context, s *adminserver.Migration, gone Gone) oldServers {
	lines := oldLines(s)
	return concurrent.Map(lines.IDs(), func(id uint64) oldServer {
		z := oldServer{Line: lines[id]}
		z.standby = slices.ContainsFunc(s.Standby, func(b adminserver.Standby) bool { return b.ID == id })
		text := m.ZooKeeper.Srvr(ctx, z.Line)
		if strings.Contains(text, "-gopherwood-") { // a new server has taken over the address
			z.gone = !z.standby
			return z
		}
		said := wire.WordFields(text, ": ")
		z.answers, z.mode = text != "", said["Mode"]
		z.version, _, _ = strings.Cut(said["Zookeeper version"], "-")
		z.gone = !z.runs() && gone.has(id)
		z.down = !z.runs() && !z.gone && m.ZooKeeper.IsDown(z.Line)
		return z
	})
}

func (z oldServer) runs() bool      { return z.answers || z.standby }
func (z oldServer) isDown() bool    { return z.down }
func (z oldServer) isPresent() bool { return !z.gone }
func (z oldServer) mayRun() bool    { return !z.gone && !z.down }

// isSilent reports whether nothing is known of a server.
func (z oldServer) isSilent() bool { return z.mayRun() && !z.runs() }

// votes reports whether a server is part of a ZooKeeper quorum that accepts writes.
func (z oldServer) votes() bool {
	return z.mode == "leader" || z.mode == "follower" || z.mode == "standalone"
}

// isElecting reports whether a server runs and looks for a leader.
func (z oldServer) isElecting() bool { return z.answers && z.mode == "" && !z.standby }

// isAtLeast reports whether a server is known to have that version or a later one.
func (z oldServer) isAtLeast(version string) bool {
	least, _ := migrate.ParseVersion(version) // a constant
	v, err := migrate.ParseVersion(z.version)
	return err == nil && !v.IsBefore(least)
}

func (z oldServer) String() string { return fmt.Sprintf("%d (%s)", z.ID, z.Host) }

func (all oldServers) where(is func(oldServer) bool) oldServers {
	return slices.DeleteFunc(slices.Clone(all), func(z oldServer) bool { return !is(z) })
}

// haveQuorum reports whether a majority of the voters meets a condition.
func (all oldServers) haveQuorum(is func(oldServer) bool) bool {
	voters := all.where(func(z oldServer) bool { return !z.Observer })
	return 2*len(voters.where(is)) > len(voters)
}

// asGone lists the servers as --gone does.
func (all oldServers) asGone() (g Gone) {
	for _, z := range all {
		g = g.with(z.ID)
	}
	return g
}

func (all oldServers) join(separator string) string {
	return lists.Join(all, separator, oldServer.String)
}

func (all oldServers) String() string { return all.join(", ") }

// stopAll runs the stop hook for each server, until one fails. It may fail for a server that was down already.
func (m *Migration) stopAll(ctx context.Context, stop Hook, servers oldServers, env ...string) error {
	for _, z := range servers {
		if err := stop(ctx, z.Line, env...); err != nil && (!z.down || ctx.Err() != nil) {
			return fmt.Errorf("stopping server %d failed: %w", z.ID, err)
		}
	}
	return nil
}

// awaitStopped waits until servers answer no more: a stop hook may return early, or stop nothing.
func (m *Migration) awaitStopped(ctx context.Context, servers oldServers) error {
	until := time.Now().Add(stopWait)
	for _, z := range servers {
		for announced := false; !m.ZooKeeper.IsDown(z.Line) && m.ZooKeeper.Srvr(ctx, z.Line) != ""; {
			if !announced && time.Until(until) < stopWait-2*time.Second {
				announced = true
				m.sayf("waiting up to %v for ZooKeeper's server %v to stop", stopWait, z)
			}
			if time.Now().After(until) {
				return fmt.Errorf("ZooKeeper's server %v still runs %v after --stop-command", z, stopWait)
			}
			if !concurrent.Sleep(ctx, downPollInterval) {
				break
			}
		}
	}
	return ctx.Err()
}

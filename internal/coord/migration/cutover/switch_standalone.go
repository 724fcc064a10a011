package cutover

import (
	"context"
	"fmt"
	"io"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/member"
)

// fromStandalone takes over from a standalone ZooKeeper. That one commits until it stops, and what it had not sent by
// then is only in its log.
func (m *Migration) fromStandalone(ctx context.Context, s *adminserver.Migration, servers oldServers, voter member.Line) (*adminserver.Migration, error) {
	zxid, err := m.checkLog(s)
	if err == nil {
		err = m.checkStopping(ctx, s, servers, true)
	}
	if err != nil {
		return nil, err
	}
	server := servers.where(func(z oldServer) bool { return z.ID == voter.ID })
	if m.Stop == nil || m.DryRun {
		m.sayf("stop ZooKeeper's server %v, and keep it stopped", server)
	}
	if m.DryRun {
		m.endDryRun("take over once it is stopped")
		return nil, nil
	}
	s, why := m.stopAndSendRest(ctx, server, zxid)
	if why != nil {
		if s, err = m.recoverFrom(ctx, why, server); err != nil {
			return nil, err
		}
	}
	if !isLeading(s) {
		return nil, errRestored(why)
	}
	return m.stopLeftovers(ctx, s)
}

// stopAndSendRest stops the server, and sends its log from a zxid on to the leader, which takes over.
func (m *Migration) stopAndSendRest(ctx context.Context, server oldServers, zxid int64) (*adminserver.Migration, error) {
	if m.Stop != nil {
		if err := m.stopAll(ctx, m.Stop, server.where(oldServer.mayRun)); err != nil {
			return nil, err
		}
	}
	if err := m.awaitDown(ctx, server[0].Line); err != nil {
		return nil, err
	}
	return m.Ensemble.SendRest(ctx, func(w io.Writer) error {
		_, err := m.ZooKeeper.ReadLog(m.Log, zxid, w)
		return err
	})
}

// checkLog returns the ensemble's last zxid, if the log reaches that far.
func (m *Migration) checkLog(s *adminserver.Migration) (int64, error) {
	if m.Log == "" {
		return 0, usagef("this ZooKeeper is a single server, so only its log has its last transactions: run the command where its files are, " +
			`with --log DATADIR (or its zoo.cfg); or stop it and use "gopherwood migrate import"`)
	}
	zxid := parseZxid(s.Zxid)
	last, err := m.ZooKeeper.ReadLog(m.Log, zxid, io.Discard)
	switch {
	case err != nil:
		return 0, &finalError{"--log: " + err.Error(), []error{err, ErrRefused}}
	case last < zxid:
		return 0, refusef("%s ends with transaction 0x%x, but this ensemble has followed ZooKeeper up to %s: pass that server's log", m.Log, last, s.Zxid)
	}
	return zxid, nil
}

// awaitDown waits until a server has stopped.
func (m *Migration) awaitDown(ctx context.Context, server member.Line) error {
	for until := time.Now().Add(m.Timeout); !m.ZooKeeper.IsDown(server); {
		if time.Now().After(until) {
			return fmt.Errorf("ZooKeeper's server %d still runs after %v", server.ID, m.Timeout)
		}
		if !concurrent.Sleep(ctx, downPollInterval) {
			return fmt.Errorf("waiting for ZooKeeper's server %d to stop: %w", server.ID, ctx.Err())
		}
	}
	return nil
}

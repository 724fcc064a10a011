package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"

	"gopherwood/internal/member"
	"gopherwood/internal/ops/adminserver"
)

// fromStandalone takes over from a standalone ZooKeeper. That one commits until it stops, and what it had not sent by
// then is only in its log.
func (c *switcher) fromStandalone(ctx context.Context, s *adminserver.Migration, server member.Line) (*adminserver.Migration, error) {
	zxid, err := c.checkLog(s)
	if err != nil {
		return nil, err
	}
	if c.Stop == nil || c.DryRun {
		fmt.Fprintf(c.Out, "stop ZooKeeper's server %d (%s), so that it stays stopped\n", server.ID, server.Host)
	}
	if c.DryRun {
		return nil, nil
	}
	if c.Stop != nil && !c.ZooKeeper.IsDown(server) {
		if err := c.Stop(ctx, server); err != nil {
			return nil, err
		}
	}
	if err := c.awaitDown(ctx, server); err != nil {
		return nil, err
	}
	if s, err = c.sendRest(ctx, zxid); err == nil {
		return s, nil
	}
	if c.Start == nil {
		return nil, err
	}
	if unsure := c.mayStart(ctx, err); unsure != nil {
		return nil, unsure
	}
	return nil, errors.Join(err, c.Start(ctx, server))
}

// checkLog returns the ensemble's last zxid, if the log reaches that far.
func (c *switcher) checkLog(s *adminserver.Migration) (int64, error) {
	if c.Log == "" {
		return 0, usagef("this ZooKeeper is alone, so only its log says what came last: run this where its files are, with --log DATADIR (or its zoo.cfg), " +
			`or stop it and use "gopherwood migrate import"`)
	}
	log, err := c.ZooKeeper.OpenLog(c.Log)
	if err != nil {
		return 0, err
	}
	zxid, err := strconv.ParseInt(s.Zxid, 0, 64)
	if err != nil {
		return 0, fmt.Errorf("the ensemble's last transaction: %w", err)
	}
	if last, err := log(zxid, io.Discard); err != nil || last < zxid {
		return 0, errors.Join(fmt.Errorf("%s ends with transaction 0x%x, and this ensemble follows its ZooKeeper up to %s: is it the log of that one?", c.Log, last, s.Zxid), err)
	}
	return zxid, nil
}

// awaitDown waits until a server has stopped.
func (c *switcher) awaitDown(ctx context.Context, server member.Line) error {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for !c.ZooKeeper.IsDown(server) {
		if !sleep(ctx, downPollInterval) {
			return fmt.Errorf("ZooKeeper's server %d still runs after %v; nothing has changed: stop it, and try again", server.ID, c.Timeout)
		}
	}
	return nil
}

// sendRest sends the log from a zxid on to the leader, which takes over.
func (c *switcher) sendRest(ctx context.Context, from int64) (*adminserver.Migration, error) {
	log, err := c.ZooKeeper.OpenLog(c.Log) // there may be a new file
	if err != nil {
		return nil, err
	}
	return c.Ensemble.SendRest(ctx, func(w io.Writer) error {
		_, err := log(from, w)
		return err
	})
}

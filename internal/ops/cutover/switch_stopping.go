package cutover

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/ops/adminserver"
)

// byStopping takes over once ZooKeeper's leader has lost its followers, and so can commit nothing more.
func (c *switcher) byStopping(ctx context.Context) (*adminserver.Migration, error) {
	for try := 1; ; try++ {
		s, err := c.Ensemble.Status(ctx)
		if err != nil {
			return nil, err
		}
		lines, _ := member.ParseConfig(s.Servers)
		voters := lines.Voters()
		switch {
		case s.State != "following":
			return nil, errNotFollowing(s)
		case len(voters) == 1 && s.Differs == "":
			return c.fromStandalone(ctx, s, voters[0])
		case !s.Follows || s.Differs != "":
			return nil, errNotReady(s)
		}
		first, last := stopOrder(lines, s.Leader)
		if c.DryRun {
			c.instruct(first, last)
			return nil, nil
		}
		if s, err = c.takeOver(ctx, first, last); err == nil {
			if err := c.stopRest(ctx, last); err != nil {
				return nil, fmt.Errorf("this ensemble has taken over, and ZooKeeper can decide nothing; but stopping the rest of it has failed: %w", err)
			}
			return s, nil
		}
		if c.Start == nil || try == maxSwitchTries || ctx.Err() != nil {
			return nil, err
		}
		if err := c.mayStart(ctx, err); err != nil {
			return nil, err
		}
		fmt.Fprintf(c.Out, "%v\nstarting the stopped servers, and beginning again\n", err)
		if err := c.restart(ctx, first); err != nil {
			return nil, err
		}
	}
}

// mayStart is nil if ZooKeeper is still the source of truth after a cutover that has ended with why. Otherwise starting
// its servers could cause split brain.
func (c *switcher) mayStart(ctx context.Context, why error) error {
	s, err := c.Ensemble.Status(ctx)
	for ; err == nil && s.Switching; s, err = c.Ensemble.Status(ctx) { // its outcome is not known yet
		if !sleep(ctx, pollInterval) {
			return errors.Join(why, ctx.Err())
		}
	}
	if err == nil && s.Leads && s.State == "following" {
		return nil
	}
	return errors.Join(fmt.Errorf(`%w; and it is not certain that ZooKeeper still has the say: start none of its servers before "gopherwood migrate status" says so`, why), err)
}

// stopOrder separates ZooKeeper's leader, which is stopped last, from the other servers.
func stopOrder(lines member.Lines, leaderAddr string) (first, last []member.Line) {
	for _, id := range lines.IDs() {
		if l := lines[id]; l.PeerAddr() == leaderAddr {
			last = append(last, l)
		} else {
			first = append(first, l)
		}
	}
	return first, last
}

// instruct tells the operator what to stop, unless a hook is about to.
func (c *switcher) instruct(first, last []member.Line) {
	if c.Stop != nil && !c.DryRun {
		return
	}
	names := func(all []member.Line) string {
		var text []string
		for _, l := range all {
			text = append(text, fmt.Sprintf("%d (%s)", l.ID, l.Host))
		}
		return strings.Join(text, ", then ")
	}
	fmt.Fprintf(c.Out, "stop ZooKeeper's server %s, so that it stays stopped\n", names(first))
	fmt.Fprintf(c.Out, "leave server %s running until this ensemble has taken over\n", names(last))
}

// takeOver has the leader wait for the first servers to stop, and stops them.
func (c *switcher) takeOver(ctx context.Context, first, last []member.Line) (*adminserver.Migration, error) {
	type answer struct {
		s   *adminserver.Migration
		err error
	}
	done := make(chan answer, 1)
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	seconds := int(c.Timeout / time.Second)
	go func() {
		s, err := c.Ensemble.Step(waiting, "/switch", url.Values{"seconds": {strconv.Itoa(max(1, seconds))}, "gone": {string(c.Gone)}})
		done <- answer{s, err}
	}()
	for s := (&adminserver.Migration{}); !s.Ready; { // no server is stopped for a cutover that does not begin
		select {
		case a := <-done:
			return a.s, a.err
		case <-time.After(pollInterval):
		}
		if now, err := c.Ensemble.Status(ctx); err == nil {
			s = now
		}
	}
	c.instruct(first, last)
	for _, l := range first {
		if c.Stop == nil || c.Gone.has(l.ID) {
			continue
		}
		if err := c.Stop(ctx, l); err != nil {
			giveUp()
			if a := <-done; a.err == nil { // enough of them were down
				fmt.Fprintln(c.Out, err)
				return a.s, nil
			}
			return nil, fmt.Errorf("stopping server %d has failed: %w", l.ID, err)
		}
	}
	a := <-done
	return a.s, a.err
}

// stopRest stops the servers that still run after the cutover.
func (c *switcher) stopRest(ctx context.Context, servers []member.Line) error {
	var err error
	for _, l := range servers {
		if c.Stop != nil && !c.ZooKeeper.IsDown(l) {
			err = errors.Join(err, c.Stop(ctx, l))
		}
	}
	return err
}

// restart starts ZooKeeper's servers and waits until the ensemble follows them again.
func (c *switcher) restart(ctx context.Context, stopped []member.Line) error {
	for _, l := range stopped {
		if err := c.Start(ctx, l); err != nil {
			return err
		}
	}
	for {
		if s, err := c.Ensemble.Status(ctx); err == nil && s.Follows && s.Differs == "" {
			return nil
		}
		if !sleep(ctx, followPollInterval) {
			return fmt.Errorf("ZooKeeper is not followed again in time; look at migrate status: %w", ctx.Err())
		}
	}
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	hosts "gopherwood/internal/member" // member is a type here
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
)

// switchFlags are those of migrate switch.
type switchFlags struct {
	mover
	byStopping bool
	stop       string
	start      string
	log        string
	gone       string
	dryRun     bool
	zkAuth     []string
}

func newSwitchCmd() *cobra.Command {
	f := &switchFlags{}
	cmd := f.command("switch", "Take over from the ZooKeeper that is followed",
		`ZooKeeper hands over by a change of its own members (reconfig): the servers here become its voters, and its own turn into observers
of them. They keep their clients, and all that is written, so the way back stays open. That takes about a second. It needs ZooKeeper
3.5.3 or later, reconfigEnabled=true on each of its servers, and --zookeeper-auth of somebody who may write /zookeeper/config.

With --by-stopping it waits until ZooKeeper's servers are stopped, all but the leader. That one can commit nothing more then, and
sends what it has committed; when all of that is here, this ensemble has the say, and carries out what its own clients have been
waiting for.

Stop ZooKeeper's leader last, and see to it that none starts again by itself: systemctl disable --now zookeeper, or a deleted pod
whose StatefulSet is gone. With --stop-command that is done for you: it is run by sh for one server after the other, with
ZK_ID, ZK_HOST and ZK_CLIENT (host:port) in its environment.

If ZooKeeper's leader gives up before all is here, nothing has changed: start the stopped servers again, and begin again.
With --start-command that is done for you, too.

A ZooKeeper that is alone goes on by itself until it stops. Run this where its files are, with --log: what it had not sent by then
is read from there.`, cobra.NoArgs, f.run)
	fs := cmd.Flags()
	fs.BoolVar(&f.byStopping, "by-stopping", false, "take over by stopping ZooKeeper's servers, without a change of its members")
	fs.StringArrayVar(&f.zkAuth, "zookeeper-auth", nil, "who changes ZooKeeper's members, as digest:super:secret; may be given several times")
	fs.StringVar(&f.stop, "stop-command", "", `what stops one server for good, as: ssh "$ZK_HOST" sudo systemctl disable --now zookeeper`)
	fs.StringVar(&f.start, "start-command", "", `what starts it again, as: ssh "$ZK_HOST" sudo systemctl enable --now zookeeper`)
	fs.StringVar(&f.log, "log", "", "dataDir or zoo.cfg of a ZooKeeper that is alone")
	fs.StringVar(&f.gone, "gone", "", "numbers of ZooKeeper's servers whose processes are gone for certain, and were so before, as 2,3: one that never answered here counts as running")
	fs.BoolVar(&f.dryRun, "dry-run", false, "only say what would be done")
	fs.Lookup("timeout").DefValue = switchTimeout.String()
	f.timeout = switchTimeout
	return cmd
}

const (
	// switchTimeout is for people who stop servers by hand.
	switchTimeout = 10 * time.Minute
	// switchLook is how often the leader is asked how far it is.
	switchLook = 20 * time.Millisecond
	// switchTries bounds how often a switch begins again by itself.
	switchTries = 5
)

func (f *switchFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	out := cmd.OutOrStdout()
	if !f.byStopping {
		return f.byReconfig(ctx, cmd)
	}
	for try := 1; ; try++ {
		s, err := f.status(ctx)
		if err != nil {
			return err
		}
		lines, _ := hosts.ParseConfig(s.Servers)
		deciding := lines.Voters()
		switch {
		case s.State != "following":
			return fmt.Errorf("this ensemble follows no ZooKeeper: %s", s.Next())
		case len(deciding) == 1 && s.Differs == "":
			return f.fromAlone(ctx, cmd, s, deciding[0])
		case !s.Follows || s.Differs != "":
			return fmt.Errorf("this ensemble is not ready to take over (%s); look at migrate status", orDash(s.Problem))
		}
		first, last := stopOrder(s)
		if f.dryRun {
			f.tell(out, first, last)
			return nil
		}
		s, err = f.takeOver(ctx, out, first, last)
		if err == nil {
			for _, l := range last {
				if f.stop != "" && !migrate.IsDown(l) {
					err = errors.Join(err, runFor(ctx, out, f.stop, l))
				}
			}
			if err != nil {
				return fmt.Errorf("this ensemble has taken over, and ZooKeeper can decide nothing; but stopping the rest of it has failed: %w", err)
			}
			return f.emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		}
		if f.start == "" || try == switchTries || ctx.Err() != nil {
			return err
		}
		if err := f.mayStart(ctx, err); err != nil {
			return err
		}
		fmt.Fprintf(out, "%v\nstarting the stopped servers, and beginning again\n", err)
		if err := f.restart(ctx, out, first); err != nil {
			return err
		}
	}
}

// mayStart is nil if ZooKeeper still has the say after a switch that has ended with why. Servers that are started when it has
// not are a second ensemble.
func (f *switchFlags) mayStart(ctx context.Context, why error) error {
	s, err := f.status(ctx)
	for ; err == nil && s.Switching; s, err = f.status(ctx) { // its outcome is not known yet
		if !waitFor(ctx, switchLook) {
			return errors.Join(why, ctx.Err())
		}
	}
	if err == nil && s.Leads && s.State == "following" {
		return nil
	}
	return errors.Join(fmt.Errorf(`%w; and it is not certain that ZooKeeper still has the say: start none of its servers before "gopherwood migrate status" says so`, why), err)
}

// stopOrder are ZooKeeper's servers that have to be stopped first, so that its leader can decide nothing, and tell nobody; and the
// leader.
func stopOrder(s *adminserver.Migration) (first, last []hosts.Line) {
	lines, _ := hosts.ParseConfig(s.Servers)
	for _, id := range lines.IDs() {
		if l := lines[id]; l.PeerAddr() == s.Leader {
			last = append(last, l)
		} else {
			first = append(first, l)
		}
	}
	return first, last
}

func (f *switchFlags) tell(w io.Writer, first, last []hosts.Line) {
	if f.stop != "" && !f.dryRun {
		return
	}
	names := func(all []hosts.Line) string {
		var text []string
		for _, l := range all {
			text = append(text, fmt.Sprintf("%d (%s)", l.ID, l.Host))
		}
		return strings.Join(text, ", then ")
	}
	fmt.Fprintf(w, "stop ZooKeeper's server %s, so that it stays stopped\n", names(first))
	fmt.Fprintf(w, "leave server %s running until this ensemble has taken over\n", names(last))
}

// takeOver has the leader wait for the stopped servers, and stops them.
func (f *switchFlags) takeOver(ctx context.Context, out io.Writer, first, last []hosts.Line) (*adminserver.Migration, error) {
	type answer struct {
		s   *adminserver.Migration
		err error
	}
	done := make(chan answer, 1)
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	seconds := int(f.timeout / time.Second)
	go func() {
		s, err := f.onLeader(waiting, "/switch", url.Values{"seconds": {strconv.Itoa(max(1, seconds))}, "gone": {f.gone}})
		done <- answer{s, err}
	}()
	for s := (&adminserver.Migration{}); !s.Ready; { // nobody is stopped for a switch that does not begin
		select {
		case a := <-done:
			return a.s, a.err
		case <-time.After(switchLook):
		}
		if now, err := f.status(ctx); err == nil {
			s = now
		}
	}
	f.tell(out, first, last)
	for _, l := range first {
		if f.stop == "" || slices.Contains(strings.Split(f.gone, ","), strconv.FormatUint(l.ID, 10)) {
			continue
		}
		if err := runFor(ctx, out, f.stop, l); err != nil {
			giveUp()
			if a := <-done; a.err == nil { // enough of them were down
				fmt.Fprintln(out, err)
				return a.s, nil
			}
			return nil, fmt.Errorf("stopping server %d has failed: %w", l.ID, err)
		}
	}
	a := <-done
	return a.s, a.err
}

// restart brings ZooKeeper's servers back and waits until it is followed again.
func (f *switchFlags) restart(ctx context.Context, out io.Writer, stopped []hosts.Line) error {
	for _, l := range stopped {
		if err := runFor(ctx, out, f.start, l); err != nil {
			return err
		}
	}
	for {
		if s, err := f.status(ctx); err == nil && s.Follows && s.Differs == "" {
			return nil
		}
		if !waitFor(ctx, time.Second) {
			return fmt.Errorf("ZooKeeper is not followed again in time; look at migrate status: %w", ctx.Err())
		}
	}
}

// runFor runs a command for one of ZooKeeper's servers. What it is about is in its environment, so that no name is taken for
// a part of the command.
func runFor(ctx context.Context, out io.Writer, command string, l hosts.Line, more ...string) error {
	c := exec.CommandContext(ctx, "sh", "-c", command)
	c.Env = append(os.Environ(), "ZK_ID="+strconv.FormatUint(l.ID, 10), "ZK_HOST="+l.Host, "ZK_CLIENT="+l.ClientAddr())
	c.Env = append(c.Env, more...)
	c.Stdout, c.Stderr = out, out
	fmt.Fprintf(out, "server %d: %s\n", l.ID, command)
	if err := c.Run(); err != nil {
		return fmt.Errorf("%q for server %d: %w", command, l.ID, err)
	}
	return nil
}

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	hosts "gopherwood/internal/member" // member is a type here
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
)

// handsBack is the first version whose observers keep all when they become voters without a restart (ZOOKEEPER-4925).
const handsBack = "3.9.4"

// toStandby gives the say to the ZooKeepers that follow.
func (f *backFlags) toStandby(ctx context.Context, cmd *cobra.Command) error {
	s, err := f.status(ctx)
	if err != nil {
		return err
	}
	lines, _ := hosts.ParseConfig(s.Servers)
	voters := lines.Voters()
	var heir *adminserver.Standby
	ready := 0
	for i := range s.Standby {
		z := &s.Standby[i]
		if l, there := lines[z.ID]; there && !l.Observer && z.Follows {
			if heir == nil || z.Behind <= heir.Behind {
				heir = z
			}
			ready++
		}
	}
	switch {
	case s.State != "leading" && s.State != "returned":
		return fmt.Errorf("this ensemble has nothing to give back: %s", s.Next())
	case !s.CanFollow:
		return errors.New("the servers here were started without --follow (follow), so they could not follow ZooKeeper again: add that, with the old servers' addresses, restart one server after the other, and try again; or go back with --by-files")
	case 2*ready <= len(voters):
		return fmt.Errorf("%d of ZooKeeper's %d voters follow this ensemble, and a majority has to; start them (migrate status says how), or go back with --by-files", ready, len(voters))
	}
	old, err := f.restarts(ctx, voters)
	if err != nil {
		return err
	}
	if !old && s.Handed { // those that were started as a standby may not know reconfig
		if _, err := f.onLeader(ctx, "/back", url.Values{"heir": {strconv.FormatUint(heir.ID, 10)}}); err != nil {
			return err
		}
		return f.awaitZooKeeper(ctx, cmd)
	}
	if s.State != "returned" { // or an earlier try has not come further
		if _, err := f.onLeader(ctx, "/back", nil); err != nil {
			return err
		}
	}
	return f.restartAll(ctx, cmd, lines)
}

// restarts says whether ZooKeeper's servers have to be restarted to lead. One that does not say its version may be old.
func (f *backFlags) restarts(ctx context.Context, voters []hosts.Line) (bool, error) {
	least, err := migrate.ParseVersion(handsBack)
	known := 0
	for _, l := range voters {
		text := askZooKeeper(ctx, l)
		if text == "" {
			continue // it is not there, and finds the others when it is
		}
		known++
		version, _, _ := strings.Cut(after(text, "Zookeeper version: "), "-")
		v, parseErr := migrate.ParseVersion(version)
		if parseErr != nil || v.IsBefore(least) {
			return true, errors.Join(err, parseErr)
		}
	}
	return 2*known <= len(voters), err
}

// askZooKeeper is what a server says of itself; "" if it can't be asked.
func askZooKeeper(ctx context.Context, l hosts.Line) string {
	if l.ClientAddr() == "" {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, wordTimeout)
	defer cancel()
	text, _ := client.FourLetterWord(ctx, l.ClientAddr(), "srvr")
	return text
}

// nobodyLeads is an error if ZooKeeper has gone on already.
func (f *backFlags) nobodyLeads(ctx context.Context) error {
	s, err := f.status(ctx)
	if err != nil {
		return err
	}
	lines, _ := hosts.ParseConfig(s.Servers)
	if len(lines) == 0 && f.gone != "all" {
		return errors.New(`this ensemble knows no ZooKeeper any more, so it can't see whether one has started on the files: make sure that none runs, and say so with --gone all`)
	}
	for _, id := range lines.IDs() {
		l := lines[id]
		if f.gone == "all" || slices.Contains(strings.Split(f.gone, ","), strconv.FormatUint(id, 10)) || migrate.IsDown(l) {
			continue
		}
		switch mode := after(askZooKeeper(ctx, l), "Mode: "); mode {
		case "leader", "standalone":
			return fmt.Errorf("ZooKeeper's server %d leads already (%s), and a second ensemble would go on from the same data; stop ZooKeeper's servers first", id, l.ClientAddr())
		case "":
			return fmt.Errorf("ZooKeeper's server %d (%s) does not say whether it leads: stop it, or if it is gone for certain say so with --gone %d", id, l.Host, id)
		}
	}
	return nil
}

// restartAll has ZooKeeper's servers started with their own lines again, once a majority has everything.
func (f *backFlags) restartAll(ctx context.Context, cmd *cobra.Command, lines hosts.Lines) error {
	out := cmd.OutOrStdout()
	for ready := 0; 2*ready <= len(lines.Voters()); {
		s, err := f.status(ctx)
		if err != nil {
			return err
		}
		ready = 0
		for i := range s.Standby {
			if z := &s.Standby[i]; z.Follows && z.Behind == 0 && !lines[z.ID].Observer {
				ready++
			}
		}
		if !waitFor(ctx, settle) {
			return fmt.Errorf("a majority of ZooKeeper's servers has to have everything, and only %d have; look at migrate status, or go back with --by-files: %w", ready, ctx.Err())
		}
	}
	if f.stop == "" {
		fmt.Fprintf(out, "ZooKeeper's servers have everything. Stop all of them; then start each with these lines in place of its server.N:\n%s", indent(lines.String()))
		return f.awaitZooKeeper(ctx, cmd)
	}
	for _, command := range []string{f.stop, f.start} { // one that still follows would tell the others that they do, too
		for _, id := range lines.IDs() {
			if err := runFor(ctx, out, command, lines[id], "ZK_SERVERS="+lines.String()); err != nil {
				return err
			}
		}
	}
	return f.awaitZooKeeper(ctx, cmd)
}

// settle is how long a ZooKeeper may take to write down what it has.
const settle = time.Second

// awaitZooKeeper waits until ZooKeeper leads, and this ensemble follows it.
func (f *backFlags) awaitZooKeeper(ctx context.Context, cmd *cobra.Command) error {
	for {
		s, err := f.status(ctx)
		if err == nil && s.State == "following" && s.Follows {
			return f.emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
		}
		if !waitFor(ctx, switchLook) {
			return fmt.Errorf("ZooKeeper does not lead in time; look at migrate status and at its logs: %w", ctx.Err())
		}
	}
}

func waitFor(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

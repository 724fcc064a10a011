package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	hosts "gopherwood/internal/member" // member is a type here
	"gopherwood/internal/migration/migrate"
	"gopherwood/internal/ops/adminserver"
	"gopherwood/replica/admin"
)

// A ZooKeeper that is alone goes on committing until it stops. What it had not sent by then is in its log.

// aloneHelp is what to do without its log.
const aloneHelp = "this ZooKeeper is alone, so only its log says what came last: run this where its files are, with --log DATADIR (or its zoo.cfg), " +
	`or stop it and use "gopherwood migrate import"`

// fromAlone takes over from a ZooKeeper that is alone.
func (f *switchFlags) fromAlone(ctx context.Context, cmd *cobra.Command, s *adminserver.Migration, zk hosts.Line) error {
	if f.log == "" {
		return usageError{errors.New(aloneHelp)}
	}
	src, err := migrate.Open(f.log)
	if err != nil {
		return err
	}
	zxid, err := strconv.ParseInt(s.Zxid, 0, 64)
	if err != nil {
		return fmt.Errorf("the ensemble's last transaction: %w", err)
	}
	if last, err := migrate.Rest(src, zxid, io.Discard); err != nil || last < zxid {
		return errors.Join(fmt.Errorf("%s ends with transaction 0x%x, and this ensemble follows its ZooKeeper up to %s: is it the log of that one?", f.log, last, s.Zxid), err)
	}
	out := cmd.OutOrStdout()
	if f.stop == "" || f.dryRun {
		fmt.Fprintf(out, "stop ZooKeeper's server %d (%s), so that it stays stopped\n", zk.ID, zk.Host)
	}
	if f.dryRun {
		return nil
	}
	if f.stop != "" && !migrate.IsDown(zk) {
		if err := runFor(ctx, out, f.stop, zk); err != nil {
			return err
		}
	}
	if err := f.untilDown(ctx, zk); err != nil {
		return err
	}
	if s, err = f.sendRest(ctx, zxid); err == nil {
		return f.emit(cmd, s, func(w io.Writer) error { return writeMigration(w, s) })
	}
	if f.start == "" {
		return err
	}
	if unsure := f.mayStart(ctx, err); unsure != nil {
		return unsure
	}
	return errors.Join(err, runFor(ctx, out, f.start, zk))
}

// untilDown waits until a ZooKeeper is stopped.
func (f *switchFlags) untilDown(ctx context.Context, zk hosts.Line) error {
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	for !migrate.IsDown(zk) {
		select {
		case <-time.After(10 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("ZooKeeper's server %d still runs after %v; nothing has changed: stop it, and try again", zk.ID, f.timeout)
		}
	}
	return nil
}

// sendRest gives the leader what the log has from a transaction on, and has it take over.
func (f *switchFlags) sendRest(ctx context.Context, from int64) (*adminserver.Migration, error) {
	src, err := migrate.Open(f.log) // there may be a new file
	if err != nil {
		return nil, err
	}
	return onLeader(ctx, &f.cluster, func(ctx context.Context, cl *admin.Client) (*adminserver.Migration, error) {
		r, w := io.Pipe()
		go func() {
			_, err := migrate.Rest(src, from, w)
			w.CloseWithError(err)
		}()
		defer r.Close()
		s := &adminserver.Migration{}
		return s, cl.Send(ctx, http.MethodPost, "/migration/rest", nil, r, s)
	})
}

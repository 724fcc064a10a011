package adminserver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"time"

	"gopherwood/internal/coord/server"
	"gopherwood/internal/coord/state"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/replica"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/zk"
)

// The admin port's restore: a snapshot that somebody sends becomes the state of the whole ensemble. It is read to its
// end and tried before anything is proposed; then its bytes go through the log in pieces, and one more command makes
// them the state everywhere (internal/coord/state/tree/stage.go). ZooKeeper's own restore replaces the state of one server, and has
// to be run on every server in turn with nobody writing.

// restore answers restore with what ZooKeeper does: the last zxid, or a status and why nothing was changed.
func (o *Operator) restore(c *call) {
	switch {
	case o.cfg.NoRestore:
		c.fail(http.StatusServiceUnavailable, "the command is disabled by admin.restore.enabled")
		return
	case c.request.ContentLength == 0:
		c.fail(http.StatusBadRequest, "the request contains no snapshot; send one produced by the snapshot command")
		return
	case !o.restores.enter(o.cfg.Interval):
		o.restsLimited.Add(1)
		c.fail(http.StatusTooManyRequests, "one restore per "+o.cfg.Interval.String()+" (admin.rateLimiterIntervalInMS), one at a time")
		return
	}
	defer o.restores.leave()
	began := time.Now()
	zxid, err := o.restoreFrom(c)
	if err != nil {
		o.restoreErrors.Add(1)
		refusal, _ := errors.AsType[statusError](err)
		o.cfg.Log.Warn("a restore over the admin port failed", "client", c.request.RemoteAddr, "error", err)
		c.fail(cmp.Or(refusal.status, http.StatusInternalServerError), err.Error())
		return
	}
	o.restoreTimes.Add(1, time.Since(began))
	o.cfg.Log.Warn("the state of the ensemble was replaced over the admin port", "client", c.request.RemoteAddr, "zxid", hex(zxid))
	c.put("last_zxid", hex(zxid))
}

// restoreFrom is restore up to its answer.
func (o *Operator) restoreFrom(c *call) (zxid int64, err error) {
	f, err := os.CreateTemp("", "gopherwood-restore-*")
	if err == nil {
		defer f.Close()
		err = os.Remove(f.Name()) // it goes with this process, however that ends
	}
	if err != nil {
		return 0, fmt.Errorf("no space for the snapshot: %w; nothing was changed", err)
	}
	rc := http.NewResponseController(c.writer)
	_ = rc.SetWriteDeadline(time.Time{}) // the upload may take as long as it makes progress
	size, err := io.Copy(f, io.LimitReader(upload{rc, c.request.Body}, tree.MaxStagedBytes+1))
	switch {
	case err != nil:
		return 0, fmt.Errorf("the snapshot upload is incomplete: %w; nothing was changed", err)
	case size > tree.MaxStagedBytes:
		return 0, statusError{fmt.Errorf("the snapshot has more than %d bytes; nothing was changed", int64(tree.MaxStagedBytes)), http.StatusRequestEntityTooLarge}
	case o.srv.Memory().Admit(restoreMemoryFactor*size) != nil:
		return 0, statusError{errors.New("the snapshot does not fit into the servers' memory limit beside the present data; raise the limit, or use gopherwood cluster restore; nothing was changed"), http.StatusRequestEntityTooLarge}
	}
	if err := trySnapshot(io.NewSectionReader(f, 0, size)); err != nil {
		return 0, err
	}
	return stageAndRestore(c.request.Context(), o.srv.Replica(), io.NewSectionReader(f, 0, size), size)
}

// trySnapshot says what is wrong with a snapshot, for whoever has sent it.
func trySnapshot(f *io.SectionReader) error {
	magic := make([]byte, 4)
	if _, err := f.ReadAt(magic, 0); err == nil && string(magic) == "ZKSN" {
		return errors.New("this is a ZooKeeper snapshot, which a running server cannot restore: stop the ensemble, and pass ZooKeeper's dataDir to gopherwood migrate import; nothing was changed")
	}
	if _, err := tree.CheckSnapshot(state.TreeOptions, f); err != nil {
		return fmt.Errorf("this is not a complete Gopherwood snapshot: %w; nothing was changed", err)
	}
	return nil
}

// upload is a request's body, each read of which may wait for restoreStall.
type upload struct {
	rc   *http.ResponseController
	body io.Reader
}

// Read implements io.Reader.
func (u upload) Read(p []byte) (int, error) {
	_ = u.rc.SetReadDeadline(time.Now().Add(restoreStall))
	defer func() { _ = u.rc.SetReadDeadline(time.Time{}) }()
	return u.body.Read(p)
}

// stageAndRestore sends size bytes through the log and makes them the state.
func stageAndRestore(ctx context.Context, rep server.Replicator, r io.Reader, size int64) (zxid int64, err error) {
	st := stager{rep: rep, id: rand.Uint64() | 1, done: make(chan stagerDone, stagesInFlight)}
	defer func() {
		if err != nil { // what is staged would be given up in time, too
			_ = rep.TryPropose((&tree.Command{Kind: tree.KindUnstage, Stage: st.id}).Append(nil), nil)
		}
	}()
	buf := make([]byte, stageBytes)
	for at := int64(0); at < size && err == nil; at += stageBytes {
		piece := buf[:min(size-at, stageBytes)]
		if _, err = io.ReadFull(r, piece); err == nil {
			err = st.propose(ctx, &tree.Command{Kind: tree.KindStage, Stage: st.id, Offset: uint64(at), Data: piece})
		}
	}
	for st.inFlight > 0 && err == nil {
		err = st.wait(ctx)
	}
	if err == nil {
		err = st.propose(ctx, &tree.Command{Kind: tree.KindRestore, Stage: st.id, Offset: uint64(size)})
	}
	if err != nil {
		return 0, fmt.Errorf("%w; nothing was changed", err)
	}
	if err := st.wait(ctx); errors.Is(err, errStaging) {
		return 0, fmt.Errorf("%w; nothing was changed", err)
	} else if err != nil {
		return 0, statusError{fmt.Errorf("%w; it is unknown whether the state was replaced: check before retrying", err), http.StatusServiceUnavailable}
	}
	return st.zxid, nil
}

// stager proposes the commands of one restore, a few at a time.
type stager struct {
	rep      server.Replicator
	id       uint64
	inFlight int
	done     chan stagerDone // has room for all in flight
	zxid     int64           // of the last one
}

// stagerDone is an outcome.
type stagerDone struct {
	zxid int64
	err  error
}

// Done implements replica.Waiter.
func (st *stager) Done(result any, err error) {
	d := stagerDone{err: err}
	if err == nil {
		r := result.(*tree.Result) // lasts until the next Apply
		d.zxid = r.Zxid
		if r.Code == zk.ErrMarshalling {
			d.err = fmt.Errorf("%w: the members can't read it as a snapshot", errStaging)
		} else if r.Code != zk.OK {
			d.err = fmt.Errorf("%w: another restore has started in the meantime", errStaging)
		}
	}
	st.done <- d
}

// errStaging is a command of a restore that was refused.
var errStaging = errors.New("the restore was refused")

// propose waits until there is room for one more, and proposes it. The server's other commands have the same room, so
// it does not wait inside Propose, which knows no end.
func (st *stager) propose(ctx context.Context, cmd *tree.Command) error {
	for st.inFlight == stagesInFlight {
		if err := st.wait(ctx); err != nil {
			return err
		}
	}
	b := cmd.Append(nil)
	for began := time.Now(); ; {
		switch err := st.rep.TryPropose(b, st); {
		case err == nil:
			st.inFlight++
			return nil
		case !errors.Is(err, replica.ErrBusy):
			return err
		case time.Since(began) > restoreStall:
			return errRestoreStalled
		case !concurrent.Sleep(ctx, stageRetry):
			return errRestoreLeft
		}
	}
}

var (
	errRestoreStalled = statusError{errors.New("the ensemble accepts no writes: no quorum, or no leader"), http.StatusServiceUnavailable}
	errRestoreLeft    = statusError{errors.New("the client disconnected"), http.StatusServiceUnavailable}
)

// wait takes one outcome.
func (st *stager) wait(ctx context.Context) error {
	select {
	case d := <-st.done:
		st.inFlight--
		st.zxid = d.zxid
		return d.err
	case <-time.After(restoreStall):
		return errRestoreStalled
	case <-ctx.Done():
		return errRestoreLeft
	}
}

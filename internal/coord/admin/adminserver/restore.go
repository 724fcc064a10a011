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
	defer o.restores.Unlock()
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
	id := rand.Uint64() | 1
	defer func() {
		if err != nil { // what is staged would be given up in time, too
			_ = rep.TryPropose((&tree.Command{Kind: tree.KindUnstage, Stage: id}).Append(nil), nil)
		}
	}()
	buf := make([]byte, stageBytes)
	for at := int64(0); at < size; at += stageBytes {
		piece := tree.Command{Kind: tree.KindStage, Stage: id, Offset: uint64(at), Data: buf[:min(size-at, stageBytes)]}
		if _, err = io.ReadFull(r, piece.Data); err == nil {
			err = commit(ctx, rep, &piece).err
		}
		if err != nil {
			return 0, fmt.Errorf("%w; nothing was changed", err)
		}
	}
	last := commit(ctx, rep, &tree.Command{Kind: tree.KindRestore, Stage: id, Offset: uint64(size)})
	switch {
	case last.inDoubt:
		err = fmt.Errorf("%w; it is unknown whether the state was replaced: check before retrying", last.err)
		return 0, statusError{err, http.StatusServiceUnavailable}
	case last.err != nil:
		return 0, fmt.Errorf("%w; nothing was changed", last.err)
	}
	return last.zxid, nil
}

// verdict is the outcome of one command of a restore.
type verdict struct {
	zxid    int64
	err     error
	inDoubt bool // it may be applied in spite of err
}

// verdictOf takes what a replica.Waiter is told.
func verdictOf(result any, err error) verdict {
	switch r, _ := result.(*tree.Result); { // it lasts until the next Apply
	case err != nil:
		return verdict{err: err, inDoubt: true}
	case r.Code == zk.ErrMarshalling:
		return verdict{err: errors.New("the restore was refused: the members can't read it as a snapshot")}
	case r.Code != zk.OK:
		return verdict{err: errors.New("the restore was refused: another restore has started in the meantime")}
	default:
		return verdict{zxid: r.Zxid}
	}
}

var (
	errRestoreStalled = statusError{errors.New("the ensemble accepts no writes: no quorum, or no leader"), http.StatusServiceUnavailable}
	errRestoreLeft    = statusError{errors.New("the client disconnected"), http.StatusServiceUnavailable}
)

// commit proposes a command once there is room for it, and waits for its verdict. The server's other commands have the
// same room, so it does not wait inside Propose, which knows no end.
func commit(ctx context.Context, rep server.Replicator, cmd *tree.Command) verdict {
	b, done := cmd.Append(nil), make(chan verdict, 1)
	waiter := replica.WaiterFunc(func(result any, err error) { done <- verdictOf(result, err) })
	began := time.Now()
	for err := rep.TryPropose(b, waiter); err != nil; err = rep.TryPropose(b, waiter) {
		switch {
		case !errors.Is(err, replica.ErrBusy):
			return verdict{err: err}
		case time.Since(began) > restoreStall:
			return verdict{err: errRestoreStalled}
		case !concurrent.Sleep(ctx, stageRetry):
			return verdict{err: errRestoreLeft}
		}
	}
	select {
	case o := <-done:
		return o
	case <-time.After(restoreStall):
		return verdict{err: errRestoreStalled, inDoubt: true}
	case <-ctx.Done():
		return verdict{err: errRestoreLeft, inDoubt: true}
	}
}

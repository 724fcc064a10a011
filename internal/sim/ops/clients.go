package ops

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"time"

	"gopherwood/client"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/state/tree"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/sim/bubble"
	"gopherwood/zk"
)

// These actions check what single clients see at a limit.

// connectWithoutQuorum connects to a server that has just been cut off. The server has to hang up while the client
// still has time to try the others.
func connectWithoutQuorum(op *operator) {
	op.faults.limit(noFaults)
	id := bubble.Pick(op.Rand, op.members.ids())
	defer op.Net.Isolate(id)()
	op.Pause(time.Second)
	sockets := op.Net.Endpoint(bubble.ClientHost, nil)
	began := time.Now()
	err := op.call(func(ctx context.Context) error {
		c, err := client.Connect(ctx, clientAddr(id), client.Options{
			SessionTimeout: sessionTimeout, ConnectRounds: 1,
			Dial: func(ctx context.Context, _, addr string) (net.Conn, error) { return sockets.Dial(ctx, addr) },
		})
		if err == nil {
			c.Detach()
		}
		return err
	})
	if took := time.Since(began); err == nil || took > sessionTimeout/2 {
		op.Fatalf("a handshake without quorum has ended after %v with error %v", took, err)
	}
}

// exhaustedPath is the znode whose sequence counter runs out.
const exhaustedPath = "/queue"

// deleteExhausted is the doctor's remedy for that.
func (op *operator) deleteExhausted(ctx context.Context) error {
	s, err := op.connect(ctx, 0, op.members.ids()...)
	if err != nil {
		return err
	}
	defer s.Close()
	_, err = s.DeleteAll(ctx, exhaustedPath, client.DeleteAllOptions{})
	return err
}

// exhaustSequence restores a state in which a sequence counter is about to overflow, and uses it up.
func exhaustSequence(op *operator) {
	const parent, left = exhaustedPath, 3
	op.awaitWrites() // or after a restore, clients may have seen far higher zxids than the ledger
	op.takeBackup()
	op.crash(op.members.ids()...)
	op.Wait(time.Second) // for acknowledgements in flight
	// The restore below drops the backup's znodes itself, so nobody has to report them as left behind.
	op.ledger.update(op.ensemble, func(h *ensembleHistory) { h.required = nil })
	id := bubble.Pick(op.Rand, op.members.voters())
	node := &tree.Foreign{Path: parent, ACL: zk.OpenACL(), Stat: zk.Stat{Cversion: math.MaxInt32 - left}}
	op.replaceEnsemble(id, op.rebuild(id, op.newDisk(), op.restoreOnly(node)), nil)
	op.settle()
	op.Must(op.call(func(ctx context.Context) error {
		s, err := op.connect(ctx, 0, op.members.ids()...)
		if err != nil {
			return err
		}
		defer s.Close()
		for last := ""; ; {
			path, err := s.Create(ctx, parent+"/item", nil, client.CreateOptions{Mode: zk.ModePersistentSequential})
			switch {
			case errors.Is(err, zk.ErrNodeExists):
				return nil
			case err != nil:
				return err
			case path <= last:
				return fmt.Errorf("the sequence has wrapped from %s to %s", last, path)
			}
			last = path
		}
	}), "sequential create")
}

// restoreOnly returns a restore of the last backup that replaces its tree by a single znode.
func (op *operator) restoreOnly(node *tree.Foreign) func(recovery.Options) error {
	const unacknowledged = 1000 // more zxids than are used between two acknowledged creates
	state := tree.New(tree.Options{})
	importer := state.Import(op.ledger.highestZxid() + unacknowledged)
	op.Must(errors.Join(importer.Node(node), importer.Finish()), "import")
	change := func(_ offline.BackupInfo, _ io.Reader, changed io.Writer) error {
		view := state.View()
		defer view.Close()
		_, err := view.WriteTo(changed)
		return err
	}
	return func(o recovery.Options) error {
		c := offline.RestoreConfig{Dir: o.Dir, ServerID: o.ServerID, Change: change, Logger: op.Trace.Logger(o.ServerID)}
		c.FS = o.FS
		_, err := offline.Restore(c, bytes.NewReader(op.lastBackup().data))
		return err
	}
}

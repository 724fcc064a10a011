package main

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/vfs"

	"gopherwood/replica"
	"gopherwood/replica/replicatest"
)

func TestConforms(t *testing.T) {
	replicatest.Test(t, replicatest.Kit{
		New: func() replica.StateMachine {
			s, err := openStore(vfs.NewMem(), "db", current)
			if err != nil {
				panic(err)
			}
			return timeless{s}
		},
		NewDisk:  func() replicatest.Disk { return &disk{fs: vfs.NewStrictMem()} },
		Command:  randomCommand,
		Commands: 400,
		Seeds:    1,
	})
}

// timeless numbers its clients from 1, so that randomCommand can guess their IDs.
type timeless struct{ *store }

func (m timeless) Apply(c replica.Command) any {
	c.TimeMs = 0
	return m.store.Apply(c)
}

func randomCommand(r *rand.Rand) []byte {
	switch n := r.IntN(100); {
	case n < 15:
		return (&command{Op: "register", Since: 1}).encode()
	case n < 16:
		return (&command{Op: "upgrade", Since: 1, Version: 2}).encode()
	}
	op := []string{"deposit", "transfer", "withdraw"}[r.IntN(3)]
	c := command{
		Op: op, Since: current.operations[op].since, Client: r.Uint64N(30), Seq: 1 + r.Uint64N(20),
		Account: fmt.Sprint(r.IntN(3)), To: fmt.Sprint(r.IntN(3)), Amount: 1 + r.Uint64N(100), Memo: fmt.Append(nil, r.Int()),
	}
	return c.encode()
}

// disk implements replicatest.Disk.
type disk struct {
	fs    *vfs.MemFS
	store *store
}

func (d *disk) Machine() (_ replica.StateMachine, err error) {
	d.store, err = openStore(d.fs, "db", current)
	return timeless{d.store}, err
}

// LosePower sometimes lets the flush in Close succeed, as if Pebble had just flushed on its own.
func (d *disk) LosePower(r *rand.Rand) error {
	d.fs.SetIgnoreSyncs(r.IntN(3) > 0)
	defer d.fs.SetIgnoreSyncs(false)
	defer d.fs.ResetToSyncedState()
	return d.store.Close()
}

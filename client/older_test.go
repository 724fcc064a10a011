package client_test

import (
	"errors"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/internal/coord/fakezk"
	"gopherwood/zk"
)

// TestOldServer: a server of 3.4 hangs up on what it doesn't know, and refuses a transaction that it can't read. The
// client asks for neither more than it must.
func TestOldServer(t *testing.T) {
	s := fakezk.New()
	defer s.Close()
	unreadable := true // the next multi has a create2
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		switch r.Op {
		case zk.OpCreate2, zk.OpCreateContainer, zk.OpRemoveWatches, zk.OpAddWatch, zk.OpWhoAmI, zk.OpMultiRead:
			t.Errorf("the server was asked for %v", r.Op)
			v.Code = zk.ErrUnimplemented // it hangs up
		case zk.OpMulti:
			if unreadable {
				v.Code = zk.ErrMarshalling
			}
			unreadable = false
		case zk.OpExists:
			if r.Path == "/zookeeper/config" {
				v.Code = zk.ErrNoNode
				unreadable = false // from here on the client may know, and sends what can be read
			}
		}
		return v
	})
	lost := make(chan client.StateChange, 16)
	c, err := client.Connect(t.Context(), "a", client.Options{Dial: s.Dial, OnState: func(change client.StateChange) {
		if change.State == zk.StateDisconnected {
			lost <- change
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	ctx := t.Context()
	_, _, w, err := c.GetW(ctx, "/")
	if err != nil {
		t.Fatal(err)
	}
	w.Stop()
	txn := new(client.Txn).Create("/a", []byte("x"), client.CreateOptions{}).Set("/a", []byte("y"), 0)
	if r, err := c.Multi(ctx, txn); err != nil || r[0].Path != "/a" {
		t.Errorf("a transaction: %v, %v", r, err)
	}
	if _, err := c.Multi(ctx, new(client.Txn).Create("/b", nil, client.CreateOptions{})); err != nil {
		t.Errorf("the next one: %v", err)
	}
	p := c.Pipeline()
	made, read := p.Create(ctx, "/c", nil, client.CreateOptions{}), p.Get(ctx, "/a")
	_, piped := made.Wait(ctx)
	_, _, created := c.Create2(ctx, "/c", nil, client.CreateOptions{})
	_, container := c.Create(ctx, "/c", nil, client.CreateOptions{Mode: zk.ModeContainer})
	_, watched := c.AddWatch(ctx, "/", zk.AddWatchPersistent)
	_, who := c.WhoAmI(ctx)
	for i, err := range []error{piped, created, container, watched, who} {
		if !errors.Is(err, zk.ErrUnimplemented) || client.OutcomeUnknown(err) {
			t.Errorf("%d: %v", i, err)
		}
	}
	if n, err := read.Wait(ctx); err != nil || string(n.Data) != "y" {
		t.Errorf("behind a call that was refused: %q, %v", n.Data, err)
	}
	select {
	case change := <-lost:
		t.Errorf("the connection was lost: %v", change.Err)
	case <-time.After(10 * time.Millisecond):
	}
}

// TestUnreadTransaction: there is nothing else to try for a container.
func TestUnreadTransaction(t *testing.T) {
	s := fakezk.New()
	defer s.Close()
	s.Hook(func(r fakezk.Request) (v fakezk.Verdict) {
		if r.Op == zk.OpMulti {
			v.Code = zk.ErrMarshalling
		}
		return v
	})
	c, err := client.Connect(t.Context(), "a", client.Options{Dial: s.Dial})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	txn := new(client.Txn).Create("/a", nil, client.CreateOptions{Mode: zk.ModeContainer})
	if _, err := c.Multi(t.Context(), txn); !errors.Is(err, zk.ErrMarshalling) || err.Error() == "multi: "+zk.ErrMarshalling.Error() {
		t.Errorf("%v", err)
	}
}

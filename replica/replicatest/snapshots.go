package replicatest

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"runtime"
	"testing"
	"testing/iotest"
	"time"

	"gopherwood/replica"
)

const (
	// checkpoints is how many snapshots are taken on the way.
	checkpoints = 8
	// goOn is how many commands a restored instance has to go on with as the others do.
	goOn = 300
	// viewLag is how many commands a Durable machine commits before its view is written, unless that takes viewPatience:
	// a Commit may wait for the view to be closed.
	viewLag      = 10
	viewPatience = time.Second
)

// slowWriter lets others run between two writes.
type slowWriter struct{ b []byte }

func (w *slowWriter) Write(b []byte) (int, error) {
	runtime.Gosched()
	w.b = append(w.b, b...)
	return len(b), nil
}

// snapshots checks that what is restored is what was when the view was taken, and goes on like it.
func snapshots(_ *testing.T, k *Kit) error {
	commands := k.commands()
	ref, err := k.reference(commands)
	if err != nil {
		return err
	}
	used, err := k.fresh() // restored into again and again, with another state in it each time: at first it has seen everything
	if err != nil {
		return err
	}
	defer release(used)
	for i, c := range commands {
		if _, err := k.apply(used, i, c); err != nil {
			return err
		}
	}
	sm, err := k.fresh()
	if err != nil {
		return err
	}
	defer release(sm)
	for i := 0; i < len(commands); {
		next := min(len(commands), i+max(1, len(commands)/checkpoints))
		snap, err := k.writeWhileApplying(sm, commands, i, next)
		if err != nil {
			return err
		}
		empty, err := k.fresh()
		if err != nil {
			return err
		}
		err = k.restoreAndGoOn(empty, "an empty instance", snap, i, commands, ref)
		if release(empty); err != nil {
			return err
		}
		if err := k.restoreAndGoOn(used, "an instance that held another state", snap, i, commands, ref); err != nil {
			return err
		}
		if err := k.failing(sm, snap); err != nil {
			return err
		}
		i = next
	}
	return nil
}

// writeWhileApplying takes a view, and writes it while commands[from:to] are applied.
func (k *Kit) writeWhileApplying(sm replica.StateMachine, commands []replica.Command, from, to int) (snap []byte, err error) {
	v, err := k.view(sm)
	if err != nil {
		return nil, err
	}
	durable := isDurable(sm)
	if !durable {
		defer v.Close()
	}
	lagging, written := make(chan struct{}), make(chan error)
	go func() {
		if durable {
			select {
			case <-lagging:
			case <-time.After(viewPatience):
			}
		}
		b, err := k.writeView(v)
		if snap = b; durable {
			v.Close()
		}
		written <- err
	}()
	for i := from; i < to && err == nil; i++ {
		if _, err = k.apply(sm, i, commands[i]); i == min(from+viewLag, to)-1 {
			close(lagging)
		}
	}
	err = cmp.Or(err, <-written)
	return snap, err
}

// reference is what comes of the commands without any snapshots: the results, and the state at each checkpoint and goOn commands after.
type reference struct {
	results []print
	states  map[int]uint64
}

func (k *Kit) reference(commands []replica.Command) (*reference, error) {
	ref := &reference{states: map[int]uint64{}}
	want := map[int]bool{}
	for i := 0; i < len(commands); i += max(1, len(commands)/checkpoints) {
		want[i], want[min(len(commands), i+goOn)] = true, true
	}
	sm, err := k.fresh()
	if err != nil {
		return nil, err
	}
	defer release(sm)
	for i := 0; ; i++ {
		if want[i] {
			s, err := k.state(sm)
			if err != nil {
				return nil, err
			}
			ref.states[i] = s
		}
		if i == len(commands) {
			return ref, nil
		}
		p, err := k.apply(sm, i, commands[i])
		if err != nil {
			return nil, err
		}
		ref.results = append(ref.results, p)
	}
}

// restoreAndGoOn restores the snapshot that was taken after the first i commands, and applies the next ones.
func (k *Kit) restoreAndGoOn(sm replica.StateMachine, what string, snap []byte, i int, commands []replica.Command, ref *reference) error {
	if err := k.install(sm, iotest.OneByteReader(bytes.NewReader(snap)), uint64(i)); err != nil {
		return k.failure("can't restore into %s what it has written after %d commands of seed %d: %v", what, i, k.Seed, err)
	}
	check := func(at int, when string) error {
		s, err := k.state(sm)
		if err == nil && s != ref.states[at] {
			err = k.failure("does not restore the state that it wrote: %s, after %d commands of seed %d, %s, its %s differs. Does the view "+
				"change while commands are applied? Is something left out of the snapshot, or not cleared by Restore?", what, at, k.Seed, when, k.describeState())
		}
		return err
	}
	if err := check(i, "restored"); err != nil {
		return err
	}
	end := min(len(commands), i+goOn)
	for j := i; j < end; j++ {
		p, err := k.apply(sm, j, commands[j])
		if err != nil {
			return err
		}
		if p != ref.results[j] {
			return k.failure("diverges after a restore: %s, from a snapshot after %d commands of seed %d, gives command %d (%.40q) a different result",
				what, i, k.Seed, j, commands[j].Data)
		}
	}
	return check(end, "after applying further commands")
}

func (k *Kit) restore(sm replica.StateMachine, r io.Reader) error {
	return k.guard("Restore", func() error { return sm.Restore(r) })
}

var errPlanted = errors.New("replicatest: injected I/O error")

// failing gives the machine a writer and a reader that fail half way: it has to say so, or half a state is taken for a whole one.
func (k *Kit) failing(sm replica.StateMachine, snap []byte) error {
	v, err := k.view(sm)
	if err != nil {
		return err
	}
	defer v.Close()
	w := &brokenWriter{left: len(snap) / 2} // snap is of an earlier state, so the view may fit
	err = k.guard("View.WriteTo", func() error {
		_, err := v.WriteTo(w)
		return err
	})
	if w.failed && err == nil {
		return k.failure("ignores write errors while writing its view: WriteTo returned nil after a failed write")
	}
	half := io.MultiReader(bytes.NewReader(snap[:len(snap)/2]), iotest.ErrReader(errPlanted))
	empty, err := k.fresh()
	if err != nil {
		return err
	}
	defer release(empty)
	if err := k.restore(empty, half); len(snap) > 0 && err == nil {
		return k.failure("ignores read errors in Restore: a partial state would be accepted as complete")
	}
	return nil
}

// brokenWriter takes so many bytes.
type brokenWriter struct {
	left   int
	failed bool
}

func (w *brokenWriter) Write(b []byte) (int, error) {
	n := min(w.left, len(b))
	w.left -= n
	if n < len(b) {
		w.failed = true
		return n, errPlanted
	}
	return n, nil
}

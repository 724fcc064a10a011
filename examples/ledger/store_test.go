package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/cockroachdb/pebble/vfs"

	"gopherwood/replica"
)

// previous is the release before withdraw.
var previous = release{version: 1, operations: map[string]operation{
	"deposit": current.operations["deposit"], "transfer": current.operations["transfer"],
}}

// fixture drives a store as replica does. A mark is the number of commands applied.
type fixture struct {
	*store
	t       *testing.T
	fs      *vfs.MemFS
	applied int
}

func newFixture(t *testing.T, r release) *fixture {
	f := &fixture{t: t, fs: vfs.NewStrictMem()}
	if _, err := f.open(r); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { check(t, f.Close()) })
	return f
}

func (f *fixture) open(r release) (mark string, err error) {
	f.store, err = openStore(f.fs, "db", r)
	check(f.t, err)
	b, err := f.Open()
	return string(b), err
}

// losePower drops everything that was not synced, and opens the store again.
func (f *fixture) losePower(r release) (mark string, err error) {
	f.fs.SetIgnoreSyncs(true)
	check(f.t, f.Close())
	f.fs.ResetToSyncedState()
	f.fs.SetIgnoreSyncs(false)
	return f.open(r)
}

func (f *fixture) try(c command) (reply, error) {
	c.Since = max(1, current.operations[c.Op].since)
	r := f.Apply(replica.Command{Data: c.encode()}).(reply)
	f.applied++
	return r, f.Commit(fmt.Append(nil, f.applied))
}

func (f *fixture) do(c command) reply {
	f.t.Helper()
	r, err := f.try(c)
	check(f.t, err)
	return r
}

func (f *fixture) want(c command, want string) {
	f.t.Helper()
	if got := string(marshal(f.do(c))); got != want {
		f.t.Errorf("%s: got %s, want %s", marshal(c), got, want)
	}
}

func (f *fixture) snapshot() []byte {
	v, err := f.View()
	check(f.t, err)
	defer v.Close()
	var b bytes.Buffer
	_, err = v.WriteTo(&b)
	check(f.t, err)
	return b.Bytes()
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, text string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		t.Errorf("got the error %v, want %q", err, text)
	}
}

// Without a clock, the first client is 1.
var registration = command{Op: "register"}

func move(op string, seq, amount uint64) command {
	return command{Op: op, Client: 1, Seq: seq, Account: "alice", To: "bob", Amount: amount}
}

func TestRefusalsMoveNoMoney(t *testing.T) {
	f := newFixture(t, current)
	f.do(registration)
	f.want(move("deposit", 1, 10), `{"entry":1,"balance":10}`)
	f.want(move("transfer", 2, 11), `{"refused":"insufficient funds"}`)
	f.want(move("transfer", 3, 10), `{"entry":2,"balance":0}`)
	f.want(move("deposit", 4, math.MaxUint64), `{"entry":3,"balance":18446744073709551615}`)
	f.want(move("deposit", 5, 1), `{"refused":"balance overflow"}`)
	f.want(move("transfer", 6, math.MaxUint64-9), `{"refused":"balance overflow"}`)
	f.want(move("transfer", 7, math.MaxUint64-10), `{"entry":4,"balance":10}`)
}

func TestRetriesApplyOnce(t *testing.T) {
	f := newFixture(t, current)
	f.want(move("deposit", 1, 10), `{"refused":"unknown client"}`)
	f.want(registration, `{"client":1}`)
	f.want(move("deposit", 1, 10), `{"entry":1,"balance":10}`)
	f.want(move("deposit", 1, 10), `{"entry":1,"balance":10}`)
	f.want(move("deposit", 2, 5), `{"entry":2,"balance":15}`)
	f.want(move("deposit", 1, 10), `{"refused":"stale sequence number"}`) // 1, 2, 1
	f.want(move("deposit", 3, 1), `{"entry":3,"balance":16}`)
}

func TestOldestSessionIsEvicted(t *testing.T) {
	f := newFixture(t, current)
	f.do(registration)
	f.begin().setNumber(keyClients, maxClients-1) // skip the registrations in between
	f.do(registration)
	f.want(move("deposit", 1, 10), `{"entry":1,"balance":10}`)
	f.do(registration)
	f.want(move("deposit", 1, 10), `{"refused":"unknown client"}`)
}

func TestRollingUpgrade(t *testing.T) {
	old, upgraded := newFixture(t, previous), newFixture(t, current)
	for _, f := range []*fixture{old, upgraded} {
		f.do(registration)
		f.do(move("deposit", 1, 10))
		f.want(move("withdraw", 2, 3), `{"refused":"operation not enabled"}`)
	}
	if old.Digest() != upgraded.Digest() {
		t.Error("the releases differ before the switch")
	}

	enable := command{Op: "upgrade", Version: 2}
	upgraded.want(enable, `{"version":2}`)
	upgraded.want(move("withdraw", 3, 3), `{"entry":2,"balance":7}`)

	// A member that was left behind stops without storing anything, and catches up after its own upgrade.
	check(t, old.Flush())
	_, err := old.try(enable)
	wantError(t, err, "upgrade this server")
	if mark, err := old.losePower(current); mark != "3" || err != nil {
		t.Fatalf("reopened at mark %q: %v", mark, err)
	}
	old.do(enable)
	old.do(move("withdraw", 3, 3))
	if !bytes.Equal(old.snapshot(), upgraded.snapshot()) {
		t.Error("the members differ after the upgrade")
	}

	// The old release accepts the new state neither from a snapshot nor from its own disk.
	wantError(t, newFixture(t, previous).Restore(bytes.NewReader(upgraded.snapshot())), "upgrade this server")
	check(t, upgraded.Flush())
	_, err = upgraded.losePower(previous)
	wantError(t, err, "upgrade this server")
}

func TestUnknownCommandFailsCommit(t *testing.T) {
	_, err := newFixture(t, current).try(command{Op: "freeze"})
	wantError(t, err, `unknown operation "freeze"`)

	f := newFixture(t, current)
	f.Apply(replica.Command{Data: []byte("\x02a future encoding")})
	wantError(t, f.Commit([]byte("1")), "decode command")
}

func TestPowerLossKeepsStateAndMarkTogether(t *testing.T) {
	f := newFixture(t, current)
	f.do(registration)
	f.do(move("deposit", 1, 10))
	check(t, f.Flush())
	state, digest := f.snapshot(), f.Digest()
	f.do(move("deposit", 2, 5))

	mark, err := f.losePower(current)
	check(t, err)
	if mark != "2" || f.Digest() != digest || !bytes.Equal(f.snapshot(), state) {
		t.Fatalf("at mark %q, the state is not the flushed one", mark)
	}
	f.want(move("deposit", 2, 5), `{"entry":2,"balance":15}`)
}

func TestInterruptedRestore(t *testing.T) {
	source := newFixture(t, current)
	source.do(registration)
	for seq := range uint64(3) {
		c := move("deposit", seq+1, 1)
		c.Memo = make([]byte, maxMemoBytes)
		source.do(c)
	}
	whole := source.snapshot()

	f := newFixture(t, current)
	empty := f.snapshot()
	f.do(registration)
	if err := f.Restore(bytes.NewReader(whole[:len(whole)-1])); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("Restore of a truncated snapshot: %v", err)
	}
	if err := f.read(func(*txn) {}); !errors.Is(err, errNoState) {
		t.Errorf("read of a partial state: %v", err)
	}
	check(t, f.Flush())
	if mark, err := f.losePower(current); mark != "" || err != nil || !bytes.Equal(f.snapshot(), empty) {
		t.Fatalf("part of a state has survived, with mark %q: %v", mark, err)
	}
	check(t, f.Restore(bytes.NewReader(whole)))
	if f.Digest() != source.Digest() || !bytes.Equal(f.snapshot(), whole) {
		t.Error("the restored state differs")
	}
}

func TestRestoreRejectsOtherData(t *testing.T) {
	f := newFixture(t, current)
	wantError(t, f.Restore(strings.NewReader(`{"sky":"blue"}`)), "not a snapshot of a ledger")
	wantError(t, f.Restore(strings.NewReader(snapshotMagic+"\xff\xff\xff\xff")), "the limit is")
}

// brokenFS fails reads while broken is set.
type brokenFS struct {
	vfs.FS
	broken atomic.Bool
}

func (b *brokenFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := b.FS.Open(name, opts...)
	if err != nil {
		return nil, err
	}
	return brokenFile{f, &b.broken}, nil
}

type brokenFile struct {
	vfs.File
	broken *atomic.Bool
}

func (f brokenFile) ReadAt(p []byte, off int64) (int, error) {
	if f.broken.Load() {
		return 0, errors.New("bad sector")
	}
	return f.File.ReadAt(p, off)
}

func TestReadErrorFailsCommit(t *testing.T) {
	fs := &brokenFS{FS: vfs.NewMem()}
	s, err := openStore(fs, "db", current)
	check(t, err)
	defer func() { check(t, s.Close()) }()
	f := &fixture{store: s, t: t}
	f.do(registration)
	check(t, f.Flush())
	fs.broken.Store(true)
	_, err = f.try(move("deposit", 1, 10))
	wantError(t, err, "bad sector")
}

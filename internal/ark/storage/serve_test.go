package storage

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"math"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/routing"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/ark/storage/heartbeat"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

var id = topology.TargetOf(0, topology.SlotOf(1, 0))

// testServer is a server with one disk and one target. The test acts as its metadata servers.
type testServer struct {
	testing.TB
	*Server
	*wire.Link
	chain atomic.Pointer[topology.Chain]
	seq   uint64
	disk  *vfstest.Errors
	stop  func()
}

// promptly times out before callTimeout, which must not be what makes a condition true.
var promptly = poll.Options{Timeout: 20 * time.Second, Interval: time.Millisecond}

// testTimeout bounds each wait in a test.
var testTimeout = poll.Scale(promptly.Timeout)

// startTestServer starts a testServer.
func startTestServer(t testing.TB) *testServer {
	t.Helper()
	return startTestServerOn(t, vfstest.NewMem(1), 0)
}

func startTestServerOn(t testing.TB, base vfs.FS, cachedRows int) *testServer {
	t.Helper()
	log := slog.New(slog.DiscardHandler)
	fs := vfstest.WithErrors(base)
	s := newServer(Config{Server: 1, CachedRows: cachedRows, Dirs: []string{"/d"}, FS: func(string) vfs.FS { return fs }, Logger: log, Router: routing.New(nil, &wire.Dialer{})})
	if err := errors.Join(s.openDisks(t.Context()), s.Err()); err != nil {
		t.Fatal(err)
	}
	target := newTarget(s, id)
	s.targets.add(target)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	w := &wire.Server{Serve: s.Serve, Admit: s.Admit, Stream: s.Stream, Logger: log}
	go func() { _ = w.Listen(l) }()
	a := &testServer{TB: t, Server: s, disk: fs, Link: wire.NewLink(l.Addr().String(), &wire.Dialer{})}
	a.chain.Store(&topology.Chain{Version: 1, Members: []topology.Member{{Target: id}}})
	s.tasks.Go(s.tickLoop)
	s.tasks.Go(func() {
		for s.ctx.Err() == nil {
			target.renewLease(s.now(), heartbeat.Grant{Chain: a.chain.Load()}, time.Now().UnixMicro())
			select {
			case <-time.After(tick):
			case <-s.ctx.Done():
			}
		}
	})
	a.stop = sync.OnceFunc(func() {
		a.Link.Close()
		l.Close()
		w.Close()
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(a.stop)
	return a
}

// retry repeats a request as clients do, until the target serves it: on a busy machine its lease may lapse briefly.
func (a *testServer) retry(ctx context.Context, outcome *chain.Outcome, ask func() error) error {
	for {
		if err := ask(); err != nil || *outcome != chain.Moved || ctx.Err() != nil {
			return err
		}
		time.Sleep(time.Millisecond)
	}
}

func (a *testServer) write(chunk chain.ChunkID, c chain.Change, data []byte) error {
	a.Helper()
	ctx, cancel := context.WithTimeout(a.Context(), testTimeout)
	defer cancel()
	a.seq++
	var w wire.WriteResponse
	request := chain.Request{Client: 1, Seq: a.seq, IssuedAt: time.Now().UnixMicro()}
	err := a.retry(ctx, &w.Outcome, func() error {
		w = wire.WriteResponse{}
		_, err := a.Call(ctx, wire.KindWrite, &wire.WriteRequest{Request: request, Version: a.chain.Load().Version, Chunk: chunk, Change: c, Sum: sum.Of(data)}, data, &w, nil)
		return err
	})
	if err == nil && w.Outcome != chain.OK {
		a.Errorf("%+v of %d bytes ended with outcome %d", c, len(data), w.Outcome)
	}
	return err
}

func (a *testServer) read(chunk chain.ChunkID, off int64, n int) ([]byte, error) {
	a.Helper()
	ctx, cancel := context.WithTimeout(a.Context(), testTimeout)
	defer cancel()
	var s wire.ReadResponse
	p, k := make([]byte, n), 0
	err := a.retry(ctx, &s.Outcome, func() (err error) {
		s = wire.ReadResponse{}
		k, err = a.Call(ctx, wire.KindRead, &wire.ReadRequest{Version: a.chain.Load().Version, Chunk: chunk, Offset: off, Bytes: n}, nil, &s, p)
		return err
	})
	if err == nil && (s.Outcome != chain.OK || s.Sum != sum.Of(p[:k])) {
		a.Errorf("%d bytes at %d: %+v", n, off, s)
	}
	return p[:k], err
}

// TestBoundaries writes and reads at the boundaries of chunks, pages and integer ranges.
func TestBoundaries(t *testing.T) {
	a := startTestServer(t)
	const full = chunkstore.MaxChunkBytes
	chunk, want := wire.ChunkID(7, 0), []byte(nil)
	for i, tt := range []struct {
		off int64
		n   int
	}{{0, 4096}, {4096, 0}, {4096, 1}, {4097, 0}, {0, 0}, {5000, 0}, {6000, 10}, {65536 - 100, 200}, {full - 1, 1}, {full, 0}} {
		data := bytes.Repeat([]byte{byte(i + 1)}, tt.n)
		if err := a.write(chunk, chain.Change{Offset: tt.off}, data); err != nil {
			t.Fatalf("%+v: %v", tt, err)
		}
		if end := int(tt.off) + tt.n; end > len(want) {
			want = append(want, make([]byte, end-len(want))...)
		}
		copy(want[tt.off:], data)
		if got, err := a.read(chunk, max(0, tt.off-10), full); err != nil || !bytes.Equal(got, want[max(0, tt.off-10):]) {
			t.Fatalf("after %+v there are %d bytes from there on, want %d; %v", tt, len(got), len(want)-int(tt.off)+10, err)
		}
	}
	for _, off := range []int64{full, full + 1, math.MaxInt64} {
		if got, err := a.read(chunk, off, 10); err != nil || len(got) != 0 {
			t.Errorf("at %d: %d bytes, %v", off, len(got), err)
		}
	}
}

// TestInvalidRequests: invalid requests are refused, and do not affect other clients.
func TestInvalidRequests(t *testing.T) {
	a := startTestServer(t)
	chunk := wire.ChunkID(7, 0)
	refused := func(what string, err error) {
		t.Helper()
		var r *wire.Refusal
		if !errors.As(err, &r) || r.Code != wire.Invalid {
			t.Errorf("%s: %v", what, err)
		}
	}
	refused("a write behind the end", a.write(chunk, chain.Change{Offset: chunkstore.MaxChunkBytes}, []byte{1}))
	refused("a write before the beginning", a.write(chunk, chain.Change{Offset: -1}, []byte{1}))
	refused("a write at the end of all numbers", a.write(chunk, chain.Change{Offset: math.MaxInt64}, []byte{1}))
	refused("a chunk without a name", a.write("", chain.Change{}, []byte{1}))
	refused("a chunk with a long name", a.write(chain.ChunkID(strings.Repeat("x", 5<<20)), chain.Change{}, []byte{1}))
	_, err := a.read(chunk, -1, 1)
	refused("a read before the beginning", err)
	if err := a.write(chunk, chain.Change{}, []byte{1}); err != nil || a.Err() != nil {
		t.Errorf("after all that: %v, %v", err, a.Err())
	}
}

// TestCloseWhilePurging: Close does not wait for unresponsive servers.
func TestCloseWhilePurging(t *testing.T) {
	a := startTestServer(t)
	if err := a.write(wire.ChunkID(7, 0), chain.Change{}, []byte{1}); err != nil {
		t.Fatal(err)
	}
	a.chain.Store(&topology.Chain{Version: 2, Members: []topology.Member{{Target: id}, {Target: topology.TargetOf(0, topology.SlotOf(2, 0))}}}) // the successor is offline
	promptly.Until(a, "the target hears of it", func() bool { return a.targets.get(id).report().Chain == 2 })
	promptly.Until(a, "somebody waits", func() bool {
		a.Post(wire.KindPurge, &wire.PurgeRequest{Inodes: []namespace.Inode{7}}, nil) // again, in case it was refused
		target := a.targets.get(id)
		target.mu.Lock()
		defer target.mu.Unlock()
		return len(target.calls) > 0
	})
	over := make(chan struct{})
	go func() { a.stop(); close(over) }()
	select {
	case <-over:
	case <-time.After(5 * time.Second):
		t.Fatal("the server doesn't stop")
	}
}

// TestDiskFails: a client that writes to a failing disk is redirected, and its write budget is released.
func TestDiskFails(t *testing.T) {
	a := startTestServer(t)
	a.disk.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: "blocks", Last: -1, Err: syscall.EIO})
	var w wire.WriteResponse
	data := make([]byte, 1<<20)
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	if _, err := a.Call(ctx, wire.KindWrite, &wire.WriteRequest{Version: 1, Chunk: wire.ChunkID(7, 0), Sum: sum.Of(data)}, data, &w, nil); err != nil || w.Outcome != chain.Moved {
		t.Errorf("outcome %d, %v", w.Outcome, err)
	}
	promptly.Until(a, "there is room again", func() bool { return a.writeBudget.TryAcquire(writeBytes) })
	if err := a.Err(); !errors.Is(err, syscall.EIO) {
		t.Errorf("the server says %v", err)
	}
}

// TestRepairOnFailedDisk: a failed disk can't store a repair, which must not be taken for the loss of all replicas.
func TestRepairOnFailedDisk(t *testing.T) {
	a := startTestServer(t)
	promptly.Until(a, "the target is usable", func() bool { return a.targets.usable(id) != nil })
	target := a.targets.usable(id)
	givesUp := func(chunk chain.ChunkID) bool {
		(&repair{t: target, id: chunk, version: chain.Version{Chain: 1, Seq: 1}}).record(syscall.EIO)
		target.mu.Lock()
		defer target.mu.Unlock()
		_, is := target.irreparable[chunk]
		return is
	}
	if !givesUp(wire.ChunkID(7, 0)) {
		t.Error("a chunk that a working disk can't repair is not irreparable")
	}
	a.disk.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: "blocks", Last: -1, Err: syscall.EIO})
	data := make([]byte, 1<<20)
	promptly.Until(a, "the disk fails", func() bool {
		_, _ = a.Call(t.Context(), wire.KindWrite, &wire.WriteRequest{Version: 1, Chunk: wire.ChunkID(8, 0), Sum: sum.Of(data)}, data, &wire.WriteResponse{}, nil) // it fails
		return target.disk.Disk.Err() != nil
	})
	if givesUp(wire.ChunkID(7, 1)) {
		t.Error("a chunk is irreparable because this disk has failed")
	}
}

// TestCopyWaits: a copy is answered only once it is written, so a resync sends no faster than the disk writes.
func TestCopyWaits(t *testing.T) {
	a := startTestServer(t)
	from := topology.TargetOf(0, topology.SlotOf(2, 0))
	a.chain.Store(&topology.Chain{Version: 2, Members: []topology.Member{{Target: from}, {Target: id, State: topology.Syncing}}})
	promptly.Until(a, "the target hears of it", func() bool { return a.targets.get(id).report().Chain == 2 })
	a.disk.Add(&vfstest.Rule{Ops: vfstest.OpWrite, Path: "blocks", Last: -1, Err: syscall.ENOSPC}) // then it tries again
	before := a.disk.Count(vfstest.OpWrite)
	data := make([]byte, 1<<20)
	answered := make(chan error, 1)
	go func() {
		_, err := a.Call(t.Context(), wire.KindForward, &wire.ForwardRequest{Sum: sum.Of(data), Message: chain.Message{
			Kind: chain.Copy, Chain: 2, From: from, To: id, Seq: 1, Chunk: wire.ChunkID(7, 0), Record: chain.Record{Version: chain.Version{Chain: 1, Seq: 1}}, Change: chain.Change{Whole: true},
		}}, data, nil, nil)
		answered <- err
	}()
	promptly.Until(a, "the disk has tried twice", func() bool { return a.disk.Count(vfstest.OpWrite) > before+2 })
	select {
	case err := <-answered:
		t.Errorf("there is an answer before the data are written: %v", err)
	default:
		a.disk.Clear()
		if err := <-answered; err != nil {
			t.Error(err)
		}
	}
}

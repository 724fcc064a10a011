package storage

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
	"gopherwood/internal/ark/storage/heartbeat"
	"gopherwood/internal/platform/vfs"
	"gopherwood/internal/platform/vfs/vfstest"
)

// hangingFS is a file system on which reads of the database's tables can hang.
type hangingFS struct {
	vfs.FS
	hangs   atomic.Bool
	waiting atomic.Int32
	resume  chan struct{}
}

type hangingFile struct {
	vfs.File
	fs *hangingFS
}

func (h *hangingFS) Open(name string) (vfs.File, error) {
	f, err := h.FS.Open(name)
	if err == nil && strings.HasSuffix(name, ".sst") {
		f = hangingFile{f, h}
	}
	return f, err
}

func (f hangingFile) ReadAt(b []byte, off int64) (int, error) {
	if f.fs.hangs.Load() {
		f.fs.waiting.Add(1)
		<-f.fs.resume
	}
	return f.File.ReadAt(b, off)
}

// coldChunks is how many chunks startCold writes: enough that a start does not read the middle of their table.
const coldChunks = 500

var coldChunk = wire.ChunkID(7, coldChunks/2)

// startCold starts a server that has to read the row of coldChunk from its disk.
func startCold(t *testing.T) (*testServer, *hangingFS) {
	fs := &hangingFS{FS: vfstest.NewMem(1), resume: make(chan struct{})}
	a := startTestServerOn(t, fs, 0)
	d := a.disks[0]
	var wg sync.WaitGroup
	r := &chain.Record{Version: chain.Version{Chain: 1, Seq: 1}}
	for i := range uint32(coldChunks) {
		wg.Add(1)
		d.Persist(id, wire.ChunkID(7, i), r, chain.Change{Whole: true}, wg.Done)
	}
	wg.Wait()
	for i := range uint32(coldChunks) {
		d.Commit(id, wire.ChunkID(7, i), r.Version)
	}
	if err := d.SetIdentity(chunkstore.Identity{FileSystem: 1, Disk: 1, Server: 1}); err != nil {
		t.Fatal(err)
	}
	a.stop()
	a = startTestServerOn(t, fs, 1)
	t.Cleanup(func() { close(fs.resume) })
	promptly.Until(a, "the target has a lease", a.targets.get(id).current)
	return a, fs
}

// returns fails the test if f blocks.
func (a *testServer) returns(what string, f func()) {
	a.Helper()
	var done atomic.Bool
	go func() { f(); done.Store(true) }()
	promptly.Until(a, what, done.Load)
}

// TestRowOnHungDisk: requests and messages that wait for a row block neither the target nor their budget.
func TestRowOnHungDisk(t *testing.T) {
	a, fs := startCold(t)
	target := a.targets.get(id)
	fs.hangs.Store(true)
	var answers atomic.Int32
	a.returns("the request and the message are accepted", func() {
		target.request(coldChunk, func(chain.Answer) { answers.Add(1) }, func(int64, *call) {
			t.Error("a request is passed on after it was answered")
		})
		target.receive(&chain.Message{Kind: chain.Update, Chunk: coldChunk}, func() { answers.Add(1) })
	})
	promptly.Until(a, "the row is being read", func() bool { return fs.waiting.Load() > 0 })
	a.returns("the target reports", func() {
		target.report()
		target.renewLease(a.now(), heartbeat.Grant{Chain: a.chain.Load()}, time.Now().UnixMicro())
		a.disks[0].state()
	})
	promptly.Until(a, "both are answered once the disk counts as hung", func() bool {
		a.disks[0].hung.Store(true)
		target.tick()
		return answers.Load() == 2
	})
}

// TestWaitingKeepsRow: a lease does not read the row of a message or a write that has waited for it.
func TestWaitingKeepsRow(t *testing.T) {
	a, _ := startCold(t)
	target, other := a.targets.get(id), wire.ChunkID(7, 1)
	from := topology.TargetOf(0, topology.SlotOf(2, 0))
	var received atomic.Bool
	target.receive(&chain.Message{Kind: chain.Compare, Chain: 2, From: from, To: id, Seq: 1, Chunk: coldChunk}, func() { received.Store(true) })
	promptly.Until(a, "the message is buffered", received.Load)
	target.request(other, func(chain.Answer) {}, func(now int64, from *call) {
		from.at += testTimeout.Milliseconds() // it stays parked
		target.submit(now, &clientWrite{call: from, WriteRequest: &wire.WriteRequest{Version: 2, Chunk: other, Change: chain.Change{Data: make([]byte, 1<<20)}}})
	})
	promptly.Until(a, "the write is parked", func() bool {
		target.mu.Lock()
		defer target.mu.Unlock()
		return len(target.parked) == 1
	})
	inMemory := func(chunk chain.ChunkID) bool {
		for i := range uint32(4) { // these displace what is not held
			target.disk.Lookup(id, wire.ChunkID(8, i))
		}
		caller, inline := make(chan struct{}), make(chan bool, 1)
		target.disk.Load(id, chunk, func() {
			select {
			case <-caller:
				inline <- false
			case <-time.After(tick):
				inline <- true
			}
		})
		close(caller)
		return <-inline
	}
	if !inMemory(coldChunk) || !inMemory(other) {
		t.Error("a row has been evicted")
	}
	a.chain.Store(&topology.Chain{Version: 2, Members: []topology.Member{{Target: from}, {Target: id, State: topology.Syncing}}})
	promptly.Until(a, "the rows are released", func() bool { return !inMemory(coldChunk) && !inMemory(other) })
}

// TestUnreadableRow: a chunk whose row can't be read is not reported as absent.
func TestUnreadableRow(t *testing.T) {
	a, _ := startCold(t)
	a.disk.Add(&vfstest.Rule{Ops: vfstest.OpRead, Path: ".sst", Last: -1, Err: syscall.EIO})
	ctx, cancel := context.WithTimeout(t.Context(), testTimeout)
	defer cancel()
	var r wire.ReadResponse
	if _, err := a.Call(ctx, wire.KindRead, &wire.ReadRequest{Version: 1, Chunk: coldChunk, Bytes: 1}, nil, &r, make([]byte, 1)); err != nil || r.Outcome != chain.Moved {
		t.Errorf("%+v, %v", r, err)
	}
	promptly.Until(a, "the disk fails", func() bool { return a.Err() != nil })
}

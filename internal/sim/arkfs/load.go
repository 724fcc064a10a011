package arkfs

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"path"
	"sync/atomic"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/sim/bubble"
)

// application is a client that changes its own files and reads everybody's. One goroutine owns it.
type application struct {
	world  *world
	model  *model
	probe  *probe
	client *ark.Client
	name   string
	rng    *rand.Rand
	dir    string // for new files; empty: a new one is needed
	serial int    // of the last name

	paused atomic.Bool // set by the operator
	busy   atomic.Bool
}

func (op *operator) newApplication(name string, timeout time.Duration) *application {
	sockets := op.Net.Endpoint(bubble.ClientHost, nil)
	config := ark.Config{Servers: shuffled(op.Rand, metadataAddresses()), Timeout: timeout, Dial: sockets.Dial}
	c, err := ark.Dial(asRoot(op.ctx), config)
	op.Must(err, "connect")
	op.Tasks.Go(func() {
		<-op.ctx.Done()
		_ = c.Close() // the servers are gone
	})
	return &application{world: op.world, model: op.model, probe: op.probe, client: c, name: name, rng: op.NewRand()}
}

func (a *application) run(ctx context.Context) {
	for bubble.Sleep(ctx, bubble.UpTo(a.rng, maxThinkTime)) {
		if a.busy.Store(true); !a.paused.Load() {
			if a.rng.IntN(3) == 0 {
				a.readAny(ctx)
			} else if a.changeAny(ctx) != nil {
				a.dir = "" // a restore may have removed it
			}
		}
		a.busy.Store(false)
	}
}

func (a *application) changeAny(ctx context.Context) error {
	if err := a.makeDir(ctx); err != nil {
		return err
	}
	own := shuffled(a.rng, a.model.certain("/"+a.name+"/"))
	target := a.newName(a.dir)
	if len(own) < 2 {
		return a.put(ctx, target, a.randomBytes(maxChunks-1))
	}
	if len(own) >= maxFiles || a.rng.IntN(4) == 0 {
		target = own[1].path
	}
	switch from, n := own[0].path, a.rng.IntN(30); {
	case n < 10:
		return a.put(ctx, target, a.randomBytes(maxChunks-1))
	case n < 14:
		return a.create(ctx, target)
	case n < 24:
		return a.edit(ctx, own[0])
	case n < 27:
		return a.log("Rename", from+" "+target, a.model.rename(from, target, func() error { return a.client.Rename(ctx, from, target) }))
	case n < 29:
		return a.remove(ctx, from)
	default:
		dir := path.Dir(from)
		a.dir = ""
		return a.log("RemoveAll", dir, a.model.remove(dir, func() error { return a.client.RemoveAll(ctx, dir) }))
	}
}

func (a *application) makeDir(ctx context.Context) error {
	if a.dir != "" {
		return nil
	}
	a.dir = a.newName("/" + a.name)
	return a.log("MkdirAll", a.dir, a.client.MkdirAll(ctx, a.dir, 0o755))
}

func (a *application) remove(ctx context.Context, name string) error {
	return a.log("Remove", name, a.model.remove(name, func() error { return a.client.Remove(ctx, name) }))
}

func (a *application) put(ctx context.Context, name string, data []byte) error {
	f, began := newFile(data), a.model.tick()
	err := a.model.create(name, f, func() error {
		what := fmt.Sprintf("%s, %d bytes", name, len(data))
		if a.rng.IntN(2) == 0 {
			return a.log("WriteFile", what, a.client.WriteFile(ctx, name, data))
		}
		_, err := a.client.Put(ctx, name, bytes.NewReader(data))
		return a.log("Put", what, err)
	})
	if err == nil {
		a.identify(entry{name, f}, began)
	}
	return err
}

// identify notes the inode of a new file, so that its chunks can be found when it has lost its name.
func (a *application) identify(e entry, created moment) {
	if attr, err := a.probe.lookup(e.path); err == nil {
		a.model.unlessRestored(created, func() { e.file.attr = attr })
		a.world.Trace.Logf(a.name, "%s is inode %d, %+v", e.path, attr.ID, attr.Layout)
	}
}

func (a *application) create(ctx context.Context, name string) error {
	var handle *ark.File
	e, began := entry{name, newFile(nil)}, a.model.tick()
	err := a.model.create(name, e.file, func() (err error) {
		handle, err = a.client.Create(ctx, name, 0o644)
		return a.log("Create", name, err)
	})
	if err != nil {
		return err
	}
	a.identify(e, began)
	return a.writeAndClose(ctx, handle, e, began)
}

func (a *application) edit(ctx context.Context, e entry) error {
	began := a.model.tick()
	handle, err := a.client.Edit(ctx, e.path)
	if a.log("Edit", e.path, err) != nil {
		a.model.locked(func() { e.file.leftOpen = true })
		return err
	}
	if !a.model.unlessRestored(began, func() {}) { // it may be another file
		return handle.Close()
	}
	return a.writeAndClose(ctx, handle, e, began)
}

// writeAndClose overwrites, appends and leaves holes.
func (a *application) writeAndClose(ctx context.Context, handle *ark.File, e entry, opened moment) error {
	length, contacted := lengthOf(handle), opened
	synced := func(operation string, err error) error {
		if err == nil {
			a.model.unlessRestored(opened, func() { e.file.sync(opened, a.model.now, length) })
		}
		return a.log(operation, e.path, err)
	}
	for range 1 + a.rng.IntN(maxEdits) {
		data := a.randomBytes(1)
		off := bubble.Pick(a.rng, []int{a.rng.IntN(length + 1), length, length + a.rng.IntN(2*a.world.chunkBytes)})
		if last := maxChunks*a.world.chunkBytes - len(data); off > last {
			off = a.rng.IntN(last)
		}
		err := a.model.write(e.file, off, data, contacted, func() error {
			_, err := handle.WriteAt(data, int64(off))
			return a.log("WriteAt", fmt.Sprintf("%s, %d bytes at %d", e.path, len(data), off), err)
		})
		if err != nil {
			break
		}
		length = max(length, off+len(data))
		if a.rng.IntN(3) == 0 {
			if contacted = a.model.tick(); synced("Sync", handle.Sync()) != nil {
				break
			}
		}
		bubble.Sleep(ctx, bubble.UpTo(a.rng, maxThinkTime/maxEdits))
	}
	err := synced("Close", handle.Close())
	if err != nil {
		a.model.locked(func() { e.file.leftOpen = true })
	}
	return err
}

// readAny reads files or parts of them. It may fail, but not be wrong.
func (a *application) readAny(ctx context.Context) {
	for range readsInARow {
		entries := a.model.certain("")
		if len(entries) == 0 {
			return
		}
		reads := []func(context.Context, string) error{a.readFile, a.readFile, a.readAt, a.readAt, a.readFiles, a.readRanges}
		if bubble.Pick(a.rng, reads)(ctx, a.pickName(entries)) != nil {
			return
		}
	}
}

// pickName returns the path of one of the entries, or sometimes any path that was ever used.
func (a *application) pickName(entries []entry) string {
	if len(entries) == 0 || a.rng.IntN(8) == 0 {
		return bubble.Pick(a.rng, a.model.allPaths())
	}
	return bubble.Pick(a.rng, entries).path
}

// readFile does not use the application's state, so any goroutine may call it.
func (a *application) readFile(ctx context.Context, name string) error {
	return a.read("ReadFile", name, func() (observation, error) {
		data, err := a.client.ReadFile(ctx, name)
		return observation{length: len(data), data: data}, err
	})
}

func (a *application) readAt(ctx context.Context, name string) error {
	return a.read("ReadAt", name, func() (o observation, err error) {
		handle, err := a.client.Open(ctx, name)
		if err != nil {
			return o, err
		}
		defer handle.Close()
		o.length = lengthOf(handle)
		o.off = a.rng.IntN(o.length + 1)
		o.data = bytes.Repeat([]byte{0xee}, a.rng.IntN(o.length-o.off+1)) // holes have to be cleared
		_, err = handle.ReadAt(o.data, int64(o.off))
		return o, err
	})
}

// read compares a read with the model. That a file does not exist is a result, not an error.
func (a *application) read(operation, name string, do func() (observation, error)) error {
	judge := a.model.beginRead(name)
	o, err := do()
	return a.conclude(operation, name, judge, o, err)
}

// conclude logs the outcome of a read, and judges it unless it has failed.
func (a *application) conclude(operation, name string, judge func(observation) error, o observation, err error) error {
	if o.absent = errors.Is(err, fs.ErrNotExist); o.absent {
		operation, err = "read of an absent file", nil
	}
	if a.log(operation, name, err) == nil {
		a.world.Must(judge(o), "wrong read of "+name)
	}
	return err
}

// log records the outcome of an operation, and returns it.
func (a *application) log(operation, what string, err error) error {
	a.world.Trace.Logf(a.name, "%s %s: %v", operation, what, err)
	if err != nil {
		operation += " failed"
	}
	a.world.CountSilently("client: " + operation)
	return err
}

func (a *application) newName(dir string) string {
	a.serial++
	return fmt.Sprintf("%s/%d", dir, a.serial)
}

// randomBytes returns from one byte up to so many chunks.
func (a *application) randomBytes(chunks int) []byte {
	size := a.world.chunkBytes
	n := bubble.Pick(a.rng, []int{1 + a.rng.IntN(size/8), 1 + a.rng.IntN(size), size, 1 + a.rng.IntN(chunks*size)})
	return a.fill(n)
}

func (a *application) fill(n int) []byte { return fill(a.rng, n) }

func fill(rng *rand.Rand, n int) []byte {
	data := make([]byte, 0, n+8)
	for len(data) < n {
		data = binary.LittleEndian.AppendUint64(data, rng.Uint64())
	}
	return data[:n]
}

func lengthOf(f *ark.File) int {
	info, _ := f.Stat() // local, and never fails
	return int(info.Size())
}

package storage

import (
	"errors"
	"slices"
	"time"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/sum"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/storage/chunkstore"
)

var errNoIntactReplica = errors.New("no reachable replica has the chunk intact")

// keepRepairing repairs the corrupt chunks of the disk, and retries until it succeeds.
func (d *disk) keepRepairing() {
	var rev uint64
	var due time.Time
	known := 0
	for {
		select {
		case <-d.corrupt:
			due = time.Time{}
		case <-time.After(repairEvery):
		case <-d.s.ctx.Done():
			return
		}
		f, _ := d.s.cfg.Router.Cluster()
		n, began := d.Summary().Corrupt, time.Now()
		if n == 0 || d.unavailable() != nil || n == known && f.Rev == rev && began.Before(due) {
			continue
		}
		rev, known = f.Rev, d.repairAll()
		due = time.Now().Add(max(retryRepair, scrubDuty*time.Since(began)))
	}
}

// repairAll tries each corrupt chunk, and returns how many are left.
func (d *disk) repairAll() (left int) {
	for target, id := range d.Corrupt {
		t := d.s.targets.usable(target)
		if t == nil || d.s.ctx.Err() != nil {
			continue
		}
		err := (&repair{t: t, id: id}).run()
		for try := 0; errors.Is(err, chunkstore.ErrChanged) && try < repairTries && d.s.sleep(tick); try++ {
			err = (&repair{t: t, id: id, pause: true}).run()
		}
		if err != nil {
			left++
		}
	}
	return left
}

// repair is one attempt at one chunk. Equal versions have equal data, so any member of the chain is a source, in
// whatever state, and so are the intact parts of corrupt replicas.
type repair struct {
	t     *target
	id    chain.ChunkID
	pause bool // see wire.FetchRequest

	version chain.Version
	chain   topology.Chain
	sources []topology.TargetID
}

func (r *repair) run() error {
	t := r.t
	c := t.disk.Committed(t.id, r.id)
	if c == nil {
		return nil
	}
	defer c.Release()
	if !c.Lost() {
		return nil
	}
	f, _ := t.s.cfg.Router.Cluster()
	if int(t.id.Chain()) >= len(f.Chains) { // the restored metadata do not have this chain
		return errNoIntactReplica
	}
	r.version, r.chain = c.Version(), f.Chains[t.id.Chain()]
	for _, m := range r.chain.Members { // the head first
		r.sources = append(r.sources, m.Target)
	}
	err := errNoIntactReplica
	if data, ok := r.assemble(); ok {
		err = c.Repair(data)
	} else if now := t.disk.Describe(t.id, r.id); now.Version != r.version || now.Pending > 0 {
		err = chunkstore.ErrChanged
	}
	r.record(err)
	return err
}

func (r *repair) record(err error) {
	t := r.t
	inode, index := wire.SplitChunkID(r.id)
	log := t.disk.log.With("chain", t.id.Chain(), "inode", uint64(inode), "chunk", index)
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case err == nil:
		delete(t.irreparable, r.id)
		t.disk.counters.repairs.Add(1)
		log.Info("repaired a corrupt chunk")
	case t.disk.Disk.Err() != nil: // this disk has failed, which says nothing about the other replicas
	case !errors.Is(err, chunkstore.ErrChanged) && t.irreparable[r.id] != r.version && t.s.ctx.Err() == nil:
		t.irreparable[r.id] = r.version
		log.Error("a corrupt chunk can't be repaired yet: gopherwood ark fsck lists its file", "err", err)
	}
}

// assemble gets the chunk from one source if it can, and otherwise part by part.
func (r *repair) assemble() ([]byte, bool) {
	length, ok := r.fetch(0, nil)
	if !ok || length < 0 || length > chunkstore.MaxChunkBytes {
		return nil, false
	}
	data := make([]byte, length)
	if _, ok := r.fetch(0, data); ok {
		return data, true
	}
	for at := int64(0); at < length; at += sum.PartBytes {
		if _, ok := r.fetch(at, data[at:min(at+sum.PartBytes, length)]); !ok {
			return nil, false
		}
	}
	return data, true
}

// fetch fills p from the first source that can, and returns the chunk's length.
func (r *repair) fetch(offset int64, p []byte) (int64, bool) {
	for _, source := range r.sources {
		a, q := wire.FetchResponse{}, &wire.FetchRequest{Target: source, Chunk: r.id, Version: r.version, Offset: offset, Bytes: len(p), Pause: r.pause}
		if n, ok := r.call(source, wire.KindFetch, q, &a, p); ok && a.OK && n == len(p) && a.Sum == sum.Of(p) {
			return a.Length, true
		}
	}
	return 0, false
}

// call sends a request to a source, and drops the source if it is unreachable. One that serves gets a second attempt:
// it may just have returned, and the connection may be from before.
func (r *repair) call(source topology.TargetID, k wire.Kind, q, answer any, into []byte) (int, bool) {
	attempt := func() (int, bool) {
		link := r.t.s.cfg.Router.Server(source.Slot().Server())
		if link == nil {
			return 0, false
		}
		ctx := wire.WithIdleTimeout(r.t.s.ctx, fetchTimeout)
		defer ctx.Cancel()
		n, err := link.Call(ctx, k, q, nil, answer, into)
		return n, err == nil
	}
	serves := func(m topology.Member) bool { return m.Target == source && m.State == topology.Serving }
	n, ok := attempt()
	if !ok && slices.ContainsFunc(r.chain.Members, serves) && r.t.s.sleep(redialAfter) {
		n, ok = attempt()
	}
	if !ok {
		r.sources = slices.DeleteFunc(slices.Clone(r.sources), func(t topology.TargetID) bool { return t == source })
	}
	return n, ok
}

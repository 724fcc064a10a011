package arkfs

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"sync/atomic"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/client/access"
	"gopherwood/internal/ark/client/filecache"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/sim/bubble"
)

// peer is a client of the workloads. The default timeout outlasts all faults but an outage.
type peer struct {
	*ark.Client
	core   *client.Client // with a session of its own, for the cache
	cache  *filecache.Cache
	owners atomic.Uint64 // of locks
	name   string
	gate   *gate
	ctx    context.Context // ends when it dies
	die    context.CancelFunc
}

// newPeer tries until it connects: Dial gives up after client.DialTime, which two background faults can outlast.
func (op *operator) newPeer(name string, rng *rand.Rand, timeout time.Duration) (p *peer) {
	op.until(name+" has connected", func() (err error) {
		p, err = op.dialPeer(name, rng, timeout)
		return err
	})
	return p
}

// newPeer is the operator's, for a goroutine that does not drive the faults.
func (s *scene) newPeer(name string, timeout time.Duration) *peer {
	for ; ; s.sleep(bubble.StepEvery) {
		p, err := s.dialPeer(name, s.Rand, timeout)
		if err == nil {
			return p
		}
		s.Trace.Logf(name, "connect: %v", err)
	}
}

func (w *world) dialPeer(name string, rng *rand.Rand, timeout time.Duration) (*peer, error) {
	p := &peer{name: name, gate: &gate{sockets: w.Net.Endpoint(bubble.ClientHost, nil)}}
	p.ctx, p.die = context.WithCancel(w.ctx)
	var err error
	config := ark.Config{Servers: shuffled(rng, metadataAddresses()), Timeout: timeout, Dial: p.gate.dial}
	p.Client, err = ark.Dial(asRoot(p.ctx), config)
	if err != nil {
		p.kill()
		return nil, err
	}
	p.core, err = client.Dial(p.ctx, client.Config{Servers: shuffled(rng, metadataAddresses()), Timeout: timeout, Dial: p.gate.dial, LeaseClock: driftingClock(rng)})
	if err != nil {
		p.kill()
		return nil, errors.Join(err, p.Client.Close())
	}
	budget := int64(w.chunkBytes) << rng.IntN(maxCacheShift)
	p.cache = filecache.New(p.core, filecache.Config{Dirty: budget, Ahead: budget, Logger: w.Trace.Logger(bubble.ClientHost)})
	w.Tasks.Go(func() {
		<-p.ctx.Done()
		p.gate.sockets.Close()
		p.gate.thaw()
		_ = p.Close() // it can't reach anybody
	})
	return p, nil
}

// driftingClock returns a clock that runs up to maxDrift too slow or too fast.
func driftingClock(rng *rand.Rand) func() time.Time {
	began, rate := time.Now(), 1+maxDrift*(2*rng.Float64()-1)
	return func() time.Time { return began.Add(time.Duration(float64(time.Since(began)) * rate)) }
}

// Close closes both sessions.
func (p *peer) Close() error { return errors.Join(p.Client.Close(), p.core.Close()) }

// kill is SIGKILL: the client says goodbye to nobody.
func (p *peer) kill() {
	p.gate.sockets.Close()
	p.die()
}

// newVictim returns a client that is going to be lost.
func (s *scene) newVictim() *peer { return s.newPeer(s.name+" victim", 0) }

// strike kills or freezes a client, and reports whether it lives.
func (s *scene) strike(p *peer) (frozen bool) {
	if frozen = s.OneIn(2); frozen {
		s.Count("fault: frozen client", p.name)
		p.gate.freeze()
	} else {
		s.Count("fault: killed client", p.name)
		p.kill()
	}
	return frozen
}

// during starts a call of a victim, and returns within about the time that the call takes. result waits for its end.
func (s *scene) during(call func() error) (result func() error) {
	done := make(chan error, 1)
	s.Tasks.Go(func() { done <- call() })
	s.sleep(bubble.UpTo(s.Rand, callLatencies*s.Net.Latency()+s.diskLatency+time.Millisecond))
	return func() error { return <-done }
}

// open opens a file, sometimes through the cache.
func (s *scene) open(p *peer, path string, flag int) handle {
	if flag&os.O_CREATE == 0 && s.OneIn(3) {
		f, err := p.openCached(path, flag)
		s.did(err, "%s opens %s with flags %#x, cached", p.name, path, flag)
		s.CountSilently("client: cached file")
		return f
	}
	f, err := p.OpenFile(p.ctx, path, flag, 0o644)
	s.did(err, "%s opens %s with flags %#x", p.name, path, flag)
	return directFile{f}
}

func (s *scene) writeAt(f handle, data []byte, off int) {
	_, err := f.WriteAt(data, int64(off))
	s.did(err, "write %d bytes at %d", len(data), off)
}

func (s *scene) readFile(path string) []byte {
	p := s.anyPeer()
	if s.OneIn(3) {
		got := p.ReadFiles(s.ctx, []string{path})[0]
		s.did(got.Err, "%s reads %d bytes of %s in a batch", p.name, len(got.Value), path)
		return got.Value
	}
	data, err := p.ReadFile(s.ctx, path)
	s.did(err, "%s reads %d bytes of %s", p.name, len(data), path)
	return data
}

// newFile makes a file, in one piece or like a program that edits it.
func (s *scene) newFile(path string, data []byte) {
	if s.OneIn(2) {
		s.did(s.anyPeer().WriteFile(s.ctx, path, data), "write %s, %d bytes", path, len(data))
		return
	}
	f := s.open(s.anyPeer(), path, os.O_WRONLY|os.O_CREATE|os.O_EXCL)
	s.writeAt(f, data, 0)
	s.did(f.Close(), "close %s", path)
}

// asRoot keeps a seed's requests from depending on the user who runs it.
func asRoot(ctx context.Context) context.Context { return access.Claim(ctx, unixmode.User{}) }

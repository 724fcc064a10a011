package arkfs

import (
	"context"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/sim/bubble"
)

// chainWriter keeps overwriting a byte in one chain, from one host.
type chainWriter struct {
	host  uint16
	chain uint32
	began atomic.Int64 // the write in progress, in Unix nanoseconds; 0: there is none
}

// waited returns for how long the present write has lasted.
func (w *chainWriter) waited() time.Duration {
	if began := w.began.Load(); began != 0 {
		return time.Since(time.Unix(0, began))
	}
	return 0
}

func (w *chainWriter) run(ctx context.Context, f *ark.File, offset int64) error {
	for bubble.Sleep(ctx, pairWriteEvery) {
		w.began.Store(time.Now().UnixNano())
		_, err := f.WriteAt([]byte{1}, offset)
		if err != nil {
			return err
		}
		w.began.Store(0)
	}
	return f.Close()
}

// startChainWriters starts a writer for each chain on each of the hosts. stop ends them, and removes their files.
func startChainWriters(op *operator, hosts []uint16) (all []*chainWriter, stop func()) {
	ctx, cancel := context.WithCancel(op.ctx)
	var tasks sync.WaitGroup
	cluster := op.topology()
	op.Must(op.own.client.MkdirAll(op.ctx, "/pairs", 0o755), "create a directory")
	for _, host := range hosts {
		sockets := op.Net.Endpoint(host, nil)
		config := ark.Config{Servers: shuffled(op.Rand, metadataAddresses()), Timeout: time.Hour, Dial: sockets.Dial}
		c, err := ark.Dial(asRoot(op.ctx), config)
		op.Must(err, "connect")
		op.Tasks.Go(func() {
			<-op.ctx.Done()
			_ = c.Close() // the servers are gone
		})
		name := fmt.Sprint("/pairs/", host)
		op.Must(c.WriteFile(op.ctx, name, make([]byte, len(cluster.Chains)*op.chunkBytes)), "write a file")
		attr, err := op.probe.lookup(name)
		op.Must(err, "look up a file")
		for i := range int(attr.Layout.Stripe) {
			f, err := c.OpenFile(op.ctx, name, os.O_WRONLY, 0)
			op.Must(err, "open a file")
			w := &chainWriter{host: host, chain: chainOf(cluster, attr.Layout, i).ID}
			all = append(all, w)
			tasks.Add(1)
			op.Tasks.Go(func() {
				defer tasks.Done()
				err := w.run(ctx, f, int64(i*op.chunkBytes))
				if err != nil && op.ctx.Err() == nil {
					op.Trace.Failf("a write from host %d to chain %d has failed: %v", host, w.chain, err)
				}
			})
		}
	}
	return all, func() {
		cancel()
		tasks.Wait()
		op.Must(op.own.client.RemoveAll(op.ctx, "/pairs"), "remove the files")
	}
}

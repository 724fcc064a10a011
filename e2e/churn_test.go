package e2e

import (
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/e2e/internal/ensemble"
)

const (
	churnLiveBytes = 40_000_000
	churnKeptBytes = 10_000_000 // of those, what earlier jobs may leave behind
	churnNodeBytes = 128        // counted for each znode besides its value

	// A multi is sent every churnPace, when it has reached either size.
	churnPace       = 50 * time.Millisecond
	churnBatchBytes = 250_000
	churnBatchOps   = 500
)

// TestMemoryChurn runs jobs under a memory limit that the kernel enforces. Each fills the tree with values of another
// size, resizes some, and deletes all but one in 50. No write may be refused, and the server must survive.
func TestMemoryChurn(t *testing.T) {
	needGopherwood(t)
	seconds, _ := strconv.Atoi(os.Getenv("GOPHERWOOD_E2E_CHURN_SECONDS"))
	if seconds == 0 {
		t.Skip("runs with GOPHERWOOD_E2E_CHURN_SECONDS, as in make churn")
	}
	s := ensemble.Start(t, ensemble.Options{Servers: 1, TickMs: 2000, Prefix: memoryGroups(t, 256)}).Servers[0]
	c, err := client.Connect(t.Context(), s.Addr(), client.Options{SessionTimeout: 40 * time.Second})
	noError(t, err)
	defer c.Close()
	if limit := metric(t, s, "memory_limit_bytes"); limit != 256<<20 {
		t.Fatalf("the server sees a limit of %.0f bytes", limit)
	}
	w := churn{t: t, server: s, c: c, rng: rand.New(rand.NewPCG(1, 0)), pace: time.Tick(churnPace)}
	w.values = make([]byte, 4<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(w.values)
	for job, began := 0, time.Now(); time.Since(began) < time.Duration(seconds)*time.Second; job++ {
		_, exponent := math.Modf(float64(job+1) * math.Phi) // spreads the sizes evenly, from 32 bytes to 128 KiB
		size := int(32 * math.Pow(4096, exponent))
		w.job(size)
		peak, err := s.PeakBytes()
		noError(t, err)
		t.Logf("%v: job %d, values of %d bytes; in all %d creates, %d resizes, %d deletes, %d MB; peak %d MiB; high %.0f",
			time.Since(began).Round(time.Second), job+1, size, w.creates, w.resizes, w.deletes, w.written/1e6, peak>>20,
			metric(t, s, "memory_high"))
	}
}

type churn struct {
	t      *testing.T
	server *ensemble.Server
	c      *client.Client
	rng    *rand.Rand
	pace   <-chan time.Time
	values []byte

	txn              client.Txn
	txnOps, txnBytes int
	kept             []churnNode // oldest first
	live             int         // bytes

	creates, resizes, deletes, written int64
}

type churnNode struct {
	path string
	size int
}

func (w *churn) job(size int) {
	var nodes []churnNode
	for w.live+size+churnNodeBytes <= churnLiveBytes {
		w.creates++
		n := churnNode{fmt.Sprint("/", w.creates), size}
		nodes, w.live = append(nodes, n), w.live+size+churnNodeBytes
		w.txn.Create(n.path, w.value(size), client.CreateOptions{})
		w.added()
	}
	for range len(nodes) / 4 {
		n, to := &nodes[w.rng.IntN(len(nodes))], w.rng.IntN(2*size)
		if w.live+to-n.size <= churnLiveBytes {
			w.resizes++
			w.live, n.size = w.live+to-n.size, to
			w.txn.Set(n.path, w.value(to), client.AnyVersion)
			w.added()
		}
	}
	for i, n := range nodes {
		if i%50 == 0 {
			w.kept = append(w.kept, n)
		} else {
			w.delete(n)
		}
	}
	for ; w.live > churnKeptBytes; w.kept = w.kept[1:] {
		w.delete(w.kept[0])
	}
}

func (w *churn) value(size int) []byte {
	w.txnBytes, w.written = w.txnBytes+size, w.written+int64(size)
	return w.values[w.rng.IntN(len(w.values)-size):][:size]
}

func (w *churn) delete(n churnNode) {
	w.deletes++
	w.live -= n.size + churnNodeBytes
	w.txn.Delete(n.path, client.AnyVersion)
	w.added()
}

// added counts an operation, and sends the multi if it is full.
func (w *churn) added() {
	if w.txnOps++; w.txnOps < churnBatchOps && w.txnBytes < churnBatchBytes {
		return
	}
	<-w.pace
	if _, err := w.c.Multi(w.t.Context(), &w.txn); err != nil {
		w.t.Fatalf("with %d MB in the tree: %v\n%s", w.live/1e6, err, w.server.LogTail())
	}
	w.txn, w.txnOps, w.txnBytes = client.Txn{}, 0, 0
}

package main

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"example.org/ledger/client"
)

const accounts = 32

// record is what the clients were told. They retry every request until it has a reply, so it is complete.
type record struct {
	mu       sync.Mutex
	balances map[string]int64
	entries  map[uint64]bool
	retries  int
	slowest  time.Duration
}

func newRecord() *record { return &record{balances: map[string]int64{}, entries: map[uint64]bool{}} }

func newClient(servers ...*server) *client.Client {
	c := &client.Client{HTTP: httpClient}
	for _, i := range mathrand.Perm(len(servers)) {
		c.Servers = append(c.Servers, servers[i].addr)
	}
	return c
}

// randomRequest is a deposit or a transfer with an incompressible memo.
func randomRequest(memoBytes int) client.Request {
	account := func() string { return fmt.Sprint("account", mathrand.IntN(accounts)) }
	r := client.Request{Op: "deposit", Account: account(), Amount: 1 + mathrand.Uint64N(100), Memo: make([]byte, memoBytes)}
	if mathrand.IntN(2) == 0 {
		r.Op, r.To, r.Amount = "transfer", account(), 1+mathrand.Uint64N(1000)
	}
	rand.Read(r.Memo)
	return r
}

// do sends a request and records its outcome.
func (r *record) do(ctx context.Context, c *client.Client, req client.Request) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	start, retries := time.Now(), c.Retries
	reply, err := c.Do(ctx, req)
	took := time.Since(start)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.retries, r.slowest = r.retries+c.Retries-retries, max(r.slowest, took)
	switch {
	case err != nil:
		return err
	case reply.Refused == "insufficient funds":
		return nil
	case reply.Refused != "":
		return fmt.Errorf("%s refused: %s", req.Op, reply.Refused)
	case r.entries[reply.Entry]:
		return fmt.Errorf("entry %d was acknowledged for two requests", reply.Entry)
	}
	r.entries[reply.Entry] = true
	if req.Op == "transfer" {
		r.balances[req.Account] -= int64(req.Amount)
		r.balances[req.To] += int64(req.Amount)
	} else {
		r.balances[req.Account] += int64(req.Amount)
	}
	return nil
}

// progress returns the number of entries, and the latency of the slowest request since the previous call.
func (r *record) progress() (entries int, slowest time.Duration) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slowest, r.slowest = r.slowest, 0
	return len(r.entries), slowest
}

// load runs clients in a closed loop. stop returns when each has the reply to its last request.
func (r *record) load(ctx context.Context, c *cluster, clients, memoBytes int, servers ...*server) (stop func()) {
	var stopped atomic.Bool
	var wg sync.WaitGroup
	for range clients {
		wg.Go(func() {
			for cl := newClient(servers...); !stopped.Load(); {
				if err := r.do(ctx, cl, randomRequest(memoBytes)); err != nil {
					c.fail(err)
					return
				}
			}
		})
	}
	return func() {
		stopped.Store(true)
		wg.Wait()
	}
}

type summary struct {
	Entries int
	Digest  string
}

// verify compares each member's own database with the record. The load must have stopped.
func (r *record) verify(ctx context.Context, c *cluster) error {
	if err := c.awaitHealthy(ctx); err != nil {
		return err
	}
	digests := map[string]bool{}
	for _, s := range c.servers {
		var sum summary
		if err := s.get(ctx, "/summary", &sum); err != nil {
			return err
		}
		if sum.Entries != len(r.entries) {
			return fmt.Errorf("server %d has %d entries; %d were acknowledged", s.id, sum.Entries, len(r.entries))
		}
		digests[sum.Digest] = true
		for name, want := range r.balances {
			var account struct{ Balance int64 }
			if err := s.get(ctx, "/accounts/"+name, &account); err != nil {
				return err
			}
			if account.Balance != want {
				return fmt.Errorf("server %d: %s has %d; the clients' record says %d", s.id, name, account.Balance, want)
			}
		}
	}
	if len(digests) != 1 {
		return fmt.Errorf("the members' digests differ: %v", digests)
	}
	fmt.Printf("all members match the clients' record: %d entries, %d balances, %d retries\n",
		len(r.entries), len(r.balances), r.retries)
	return nil
}

package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"
)

const (
	killClients   = 16
	killMemoBytes = 1 << 10
	// entriesPerRound is the progress that the clients make between two kills, at least.
	entriesPerRound = 200
	// maxKillDelay bounds the random pauses before a kill and before the restart.
	maxKillDelay = 400 * time.Millisecond
)

// killUnderLoad kills servers while clients move money. The ledger runs Pebble without a write-ahead log, so each kill
// also loses the commits since the last flush.
func killUnderLoad(ctx context.Context, c *cluster, rounds int) error {
	r := newRecord()
	stop := r.load(ctx, c, killClients, killMemoBytes, c.servers...)
	killed := 0
	for round := range rounds {
		n, err := killRound(ctx, c, r, round)
		if err != nil {
			c.fail(fmt.Errorf("round %d: %w", round+1, err))
			break
		}
		killed += n
	}
	stop()
	if err := context.Cause(ctx); err != nil {
		return err
	}
	fmt.Printf("%d rounds, %d processes killed\n", rounds, killed)
	return r.verify(ctx, c)
}

func killRound(ctx context.Context, c *cluster, r *record, round int) (killed int, err error) {
	before, _ := r.progress()
	err = await(ctx, "writes to succeed", func() bool {
		entries, _ := r.progress()
		return entries >= before+entriesPerRound
	})
	if err != nil {
		return 0, err
	}
	leader, _, followers, err := c.roles(ctx)
	if err != nil {
		return 0, err
	}
	follower := followers[rand.IntN(len(followers))]
	if round%10 == 9 { // lose a disk, then kill that member again while it catches up
		if err := c.awaitHealthy(ctx); err != nil {
			return 0, err
		}
		c.wipe(follower)
		time.Sleep(rand.N(4 * maxKillDelay))
		c.kill(follower)
		c.start(follower)
		return 2, c.awaitHealthy(ctx)
	}
	victims := [][]*server{{leader}, {follower}, {leader, follower}, c.servers}[rand.IntN(4)]
	time.Sleep(rand.N(maxKillDelay))
	c.kill(victims...)
	time.Sleep(rand.N(maxKillDelay))
	c.start(victims...)
	return len(victims), nil
}

package node

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/engine/peer"
)

// revocable is a Withdrawable.
type revocable struct {
	result
	text               string
	claimed, withdrawn bool
}

func (r *revocable) Claim() bool     { r.claimed = !r.withdrawn; return r.claimed }
func (r *revocable) Unclaim()        { r.claimed = false }
func (r *revocable) Withdrawn() bool { return r.withdrawn }

// orderedBarrier notes which commands were applied when it passed.
type orderedBarrier struct {
	before []*revocable
	passed bool
	missed int
}

func (b *orderedBarrier) Done(any, error) {
	b.passed = true
	for _, r := range b.before {
		if !r.withdrawn && r.times == 0 {
			b.missed++
		}
	}
}

// Whatever is withdrawn while a member is cut off and returns, the rest applies once and in order, and barriers keep their places.
func TestWithdrawalKeepsTheStreamWhole(t *testing.T) {
	withdrawals := 0
	for seed := range uint64(60) {
		rng, c := rand.New(rand.NewPCG(seed, 0)), newCluster(t, 3)
		c.tick(100)
		m := c.members[seed%3]
		var all []*revocable
		var barriers []*orderedBarrier
		for range 80 {
			switch rng.IntN(7) {
			case 0, 1:
				chunk := &Chunk{MayShrink: true}
				for range 1 + rng.IntN(3) {
					r := &revocable{text: fmt.Sprint("c", len(all))}
					all, chunk.Data, chunk.Waiters = append(all, r), peer.AppendCommand(chunk.Data, []byte(r.text)), append(chunk.Waiters, r)
				}
				m.node.Submit(chunk)
			case 2, 3:
				if len(all) > 0 {
					r := all[max(0, len(all)-1-rng.IntN(6))]
					r.withdrawn = !r.claimed
				}
			case 4:
				b := &orderedBarrier{before: all}
				if barriers = append(barriers, b); m.node.BarrierAfter(uint64(len(all)), b) != nil {
					t.Fatal("a barrier was refused")
				}
			case 5:
				isolated := rng.IntN(3) > 0
				c.cut = map[[2]uint16]bool{}
				for _, o := range c.members {
					c.cut[[2]uint16{m.id.Server(), o.id.Server()}] = isolated
				}
			default:
				c.tick(1 + rng.IntN(10))
			}
		}
		c.cut = nil
		c.tick(900)
		var want []string
		for _, r := range all {
			if r.withdrawn {
				withdrawals++
			} else {
				want = append(want, r.text)
			}
			if r.withdrawn != (r.times == 0) || r.times > 1 {
				t.Fatalf("seed %d: %+v", seed, *r)
			}
		}
		c.wantJournals(want)
		if slices.ContainsFunc(barriers, func(b *orderedBarrier) bool { return !b.passed || b.missed > 0 }) {
			t.Fatalf("seed %d: a barrier has not passed, or too early", seed)
		}
	}
	if withdrawals < 100 {
		t.Errorf("only %d commands were withdrawn", withdrawals)
	}
}

package engine

import (
	"io"
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/engine/node"
)

// Own is a state machine from outside as the machine under test, in place of the ledger and the tree. What is checked of it is that all replicas
// have the same results and states, after crashes and snapshots, too; that those are right only its owner can know.
type Own struct {
	// New makes an empty one.
	New func() node.StateMachine
	// Command is a client's next command.
	Command func(r *rand.Rand) []byte
	// Result says in a number all that a client would see of a result.
	Result func(result any) uint64
}

// workloadOwn is the workload's name in reports.
const workloadOwn = "own"

// foreign is an Own at work.
type foreign struct {
	sim *Simulation
	own *Own
	sm  node.StateMachine
}

func newForeign(s *Simulation) *foreign {
	return &foreign{sim: s, own: s.Options.Own, sm: s.Options.Own.New()}
}

func (f *foreign) Apply(c *node.Command, body []byte) Outcome {
	own := *c
	own.Data = body
	b, batches := f.sm.(node.Batcher)
	if batches {
		b.BeginBatch()
		defer b.EndBatch()
	}
	return Outcome{Hash: f.own.Result(f.sm.Apply(own))}
}

// Digest is the machine's own, or a hash of its snapshot.
func (f *foreign) Digest() uint64 {
	if d, ok := f.sm.(node.Digester); ok {
		return d.Digest()
	}
	v, err := f.View()
	if err != nil {
		f.sim.Fail("View: %v", err)
	}
	defer v.Close()
	h := xxhash.New()
	if _, err := v.WriteTo(h); err != nil {
		f.sim.Fail("View.WriteTo: %v", err)
	}
	return h.Sum64()
}

func (f *foreign) View() (node.View, error) { return f.sm.View() }

func (f *foreign) Restore(r io.Reader) error {
	if err := f.sm.Restore(r); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, r) // a decoder may leave the last byte
	return err
}

func (f *foreign) NextCommand(*Client) []byte { return f.own.Command(f.sim.ClientRand.Rand) }

// Expiry: what a leader decides is the matter of the ledger and the tree.
func (f *foreign) Expiry(uint64, Random) []byte { return nil }

//go:build !race

package state

import (
	"bytes"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

// anyCommand returns a client's command whose fields need not fit it, or each other.
func anyCommand(r *rand.Rand, h *timeline, inodes []namespace.Inode) *wire.Command {
	inode := func() namespace.Inode { return oneOf(r, inodes...) }
	ids := func() []namespace.Inode { return []namespace.Inode{inode(), inode()}[:r.IntN(3)] }
	name := func() string { return oneOf(r, "a", "a", "b", "b", "c", "", "..", "a/b") }
	size := func() int64 { return oneOf[int64](r, 0, 0, 1, 5, 90, 1<<54, math.MaxInt64) }
	c := &wire.Command{
		Op: wire.Op(int(wire.OpKeepAlive) + r.IntN(int(wire.OpUpdateOpenFiles-wire.OpCloseSession))), Level: levelPOSIX, Path: "/" + name(), To: "/" + name(), All: r.IntN(2) == 0,
		Count: r.IntN(2), Inode: inode(), Length: size(), Written: []namespace.Range{{Start: oneOf(r, -1, size()), End: size()}}, Replace: r.IntN(2) == 0,
		Dir: oneOf(r, namespace.Root, inode()), Name: name(), ToDir: oneOf(r, namespace.Root, inode()), ToName: name(), Flags: wire.Flags(uint8(r.Uint32() & r.Uint32())),
		Bytes: size(), Set: oneOf(r, nil, &namespace.Update{Mode: new(uint32(namespace.Setgid))}), Node: oneOf(r, nil, &wire.Node{}, &wire.Node{Kind: namespace.Kind(r.IntN(4))}),
		Lock:      oneOf(r, nil, &namespace.Lock{ID: inode(), Session: 1, Start: size(), End: size(), Mode: namespace.LockMode(r.IntN(3))}),
		OpenFiles: oneOf(r, nil, &wire.OpenFileChanges{Pin: ids(), Unpin: ids(), Close: ids(), Abandon: ids()}),
	}
	if a, err := h.names.Stat(c.Inode); err == nil && r.IntN(4) > 0 {
		c.Truncations, c.ID = a.Truncations, a.Recover
	}
	return c
}

// TestMalformedCommands: whatever passes validate neither stops the state machine nor corrupts it, and a server that
// restarts from snapshots comes to the same state.
func TestMalformedCommands(t *testing.T) {
	for seed := range uint64(3) {
		r, h := rand.New(rand.NewPCG(seed, 0)), newPOSIX(t)
		callers, inodes := []*caller{h.caller(0), h.caller(0)}, []namespace.Inode{0, 999, 1, 1, 1, 1, 1, 1}
		var twin *timeline
		for step := range 1500 {
			if step%300 == 0 {
				twin = h.fork(0)
				twin.term = h.term
			}
			c := anyCommand(r, h, inodes)
			c.Session, c.Seq = oneOf(r, callers...).id, uint64(step+1)
			if r.IntN(20) == 0 {
				c = &wire.Command{Op: wire.OpMarkForGC, Inodes: inodes}
			} else if Validate(c) != nil {
				continue
			}
			d := h.apply(c)
			if again := twin.apply(c); h.Err() != nil || !bytes.Equal(codec.Append(nil, d), codec.Append(nil, again)) {
				t.Fatalf("seed %d, step %d: %+v: %+v, and after a snapshot %+v; %v", seed, step, c, d, again, h.Err())
			}
			if len(d.Files) > 0 && !slices.Contains(inodes, d.Files[0].ID) {
				inodes[2+r.IntN(len(inodes)-2)] = d.Files[0].ID
			}
			h.runQuery(&wire.Query{POSIX: true, Inode: c.Inode, Name: c.Name, List: c.All, Xattr: c.ToName, Lock: c.Lock})
		}
		for _, c := range append(callers, &caller{timeline: h, id: 1}) {
			c.seq = 1 << 62
			c.expect(0, wire.Command{Op: wire.OpCloseSession})
		}
		for p := range h.names.Parts {
			if a := p.Inode; p.Pin != nil || p.Lock != nil || p.Opened != nil || a != nil && (a.Open != 0 || a.Readers != 0 || a.Length < 0) {
				t.Errorf("seed %d: all sessions have ended, and there is %+v %+v", seed, p, a)
			}
		}
	}
}

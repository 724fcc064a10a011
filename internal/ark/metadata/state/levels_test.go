//go:build !race

package state

import (
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// TestLowerLevelsAreUnchanged: during a rolling upgrade all versions must come to the same replies and the same state.
// The digests are those of the last version whose highest level was levelElastic.
func TestLowerLevelsAreUnchanged(t *testing.T) {
	for level, want := range []string{"b1b096971651def5", "85c606dd361e1e08", "7f27dfaab6f5a0cf"} {
		h, r, digest := newHistory(t), rand.New(rand.NewPCG(1, 1)), sha256.New()
		if level > 0 {
			h.do(&wire.Command{Op: wire.OpUpgrade, Level: uint16(level)})
		}
		var session uint64
		file := namespace.Root
		for step := range 2000 {
			c := &wire.Command{Op: wire.Op(1 + r.IntN(int(wire.OpRename))), Session: session, Channel: r.Uint32N(9), Seq: uint64(step + 1), Inode: file}
			c.Path, c.To, c.Length, c.Truncations = fmt.Sprint("/", r.IntN(5)), fmt.Sprint("/", r.IntN(5)), r.Int64N(99), r.Uint64N(5)/4
			if level >= int(levelIntegrity) && r.IntN(2) == 0 {
				c.Op, c.Level = wire.Op(1+r.IntN(int(wire.OpSetAttr))), levelIntegrity
				c.Written, c.Set, c.Node = []namespace.Range{{End: c.Length}}, &namespace.Update{Modified: &c.Length}, &wire.Node{Kind: namespace.FIFO}
			}
			switch c.Op {
			case wire.OpOpenSession:
				c.Session = 0
			case wire.OpCloseSession: // the leader's, of this session or the one before
				c.Session, c.ID = 0, session-r.Uint64N(2)
			}
			d := h.do(c)
			if session = max(session, d.Session); len(d.Files) > 0 {
				file = d.Files[0].ID
			}
			digest.Write(codec.Append(nil, d))
		}
		digest.Write(parts(t, h.State))
		if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
			t.Errorf("level %d: the digest is %s, want %s", level, got, want)
		}
	}
}

// TestLevelPOSIXIsUnchanged is the same for levelPOSIX, with the digest of the last version whose highest level
// that was.
func TestLevelPOSIXIsUnchanged(t *testing.T) {
	h, r, digest := newPOSIX(t), rand.New(rand.NewPCG(1, 1)), sha256.New()
	inodes := []namespace.Inode{1, 1, 1, 1}
	var sessions [2]uint64
	for step := range 3000 {
		who := r.IntN(len(sessions))
		c := anyCommand(r, h, inodes)
		c.Session, c.Seq, c.Flags = sessions[who], uint64(step+1), c.Flags&(wire.MustExist<<1-1)
		switch {
		case step%1000 == 500:
			c = &wire.Command{Op: wire.OpNewEpoch, Level: levelPOSIX, ID: 78, Epoch: uint64(h.ms/1000 + 1)}
		case h.sessions[c.Session] == nil:
			c = &wire.Command{Op: wire.OpOpenSession}
		case r.IntN(100) == 0:
			c.Op, c.ID = wire.OpCloseSession, c.Session
		case Validate(c) != nil:
			continue
		}
		h.ms++
		d := h.apply(c)
		if sessions[who] = max(sessions[who], d.Session); len(d.Files) > 0 && !slices.Contains(inodes, d.Files[0].ID) {
			inodes[r.IntN(len(inodes))] = d.Files[0].ID
		}
		if digest.Write(codec.Append(nil, d)); step%100 == 99 {
			digest.Write(parts(t, h.State))
		}
	}
	if got, want := fmt.Sprintf("%.8x", digest.Sum(nil)), "adb78145da07b5ee"; got != want {
		t.Errorf("the digest is %s, want %s", got, want)
	}
}

// TestLevelsBelowDatabaseAreUnchanged has the digests of the last version whose highest level was levelBatched.
func TestLevelsBelowDatabaseAreUnchanged(t *testing.T) {
	for level, want := range map[uint16]string{levelBuffered: "c8f6c46d9dde318c", levelBatched: "a17e4de431f7c1af"} {
		h, r, digest := newPOSIX(t), rand.New(rand.NewPCG(2, uint64(level))), sha256.New()
		h.apply(&wire.Command{Op: wire.OpUpgrade, Level: level, ID: 77})
		inodes := []namespace.Inode{1, 1, 1, 1}
		var sessions [2]uint64
		for step := range 6000 {
			who := r.IntN(len(sessions))
			c := anyCommand(r, h, inodes)
			c.Session, c.Seq, c.Level, c.Replace = sessions[who], uint64(step+1), level, level == levelBatched && r.IntN(4) == 0
			switch {
			case step%1000 == 500:
				c = &wire.Command{Op: wire.OpNewEpoch, Level: level, ID: 78, Epoch: uint64(h.ms/1000 + 1)}
			case h.sessions[c.Session] == nil:
				c = &wire.Command{Op: wire.OpOpenSession}
			case r.IntN(100) == 0:
				c.Op, c.ID = wire.OpCloseSession, c.Session
			case r.IntN(20) == 0:
				c = &wire.Command{Op: []wire.Op{wire.OpPurgeDir, wire.OpMarkForGC, wire.OpDeleteInodes}[r.IntN(3)], Inode: c.Inode, Inodes: inodes}
			case Validate(c) != nil:
				continue
			}
			h.ms++
			d := h.apply(c)
			if sessions[who] = max(sessions[who], d.Session); len(d.Files) > 0 && !slices.Contains(inodes, d.Files[0].ID) {
				inodes[r.IntN(len(inodes))] = d.Files[0].ID
			}
			if digest.Write(codec.Append(nil, d)); step%100 == 99 {
				digest.Write(parts(t, h.State))
			}
		}
		if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
			t.Errorf("level %d: the digest is %s, want %s", level, got, want)
		}
	}
}

// TestDeclaredLevelsKeepTheirMeaning: clients declare any level up to the cluster's, and the outcome may depend on it.
func TestDeclaredLevelsKeepTheirMeaning(t *testing.T) {
	for level, want := range map[uint16]string{
		6: "39b061e14a2b75a4", 7: "5860690f47a3f843", 8: "4e4799794c17e616",
		9: "71d22b5250e3fc27", 10: "bc5d0f2c96e5a489",
	} {
		h, r, digest := newTimeline(t), rand.New(rand.NewPCG(3, uint64(level))), sha256.New()
		h.apply(&wire.Command{Op: wire.OpUpgrade, Level: level, ID: 77})
		if level >= 8 {
			h.apply(&wire.Command{Op: wire.OpConfigure, Edit: &topology.Edit{Policy: &topology.Policy{TrashMs: 1000}}})
		}
		inodes := []namespace.Inode{1, 1, 1, 1}
		var session uint64
		for step := range 4000 {
			c := anyCommand(r, h, inodes)
			c.Session, c.Seq, c.Level, c.Replace = session, uint64(step+1), level, r.IntN(4) == 0
			switch {
			case step%1000 == 500:
				c = &wire.Command{Op: wire.OpNewEpoch, ID: 78, Epoch: uint64(h.ms/1000 + 1)}
			case h.sessions[session] == nil:
				c = &wire.Command{Op: wire.OpOpenSession}
			case r.IntN(100) == 0:
				c.Op, c.ID = wire.OpCloseSession, session
			case r.IntN(20) == 0:
				c = &wire.Command{Op: wire.OpMarkForGC, Inodes: inodes}
			case Validate(c) != nil:
				continue
			}
			c.Level, c.Clock = uint16(r.IntN(int(level)+1)), r.Int64N(2)*h.ms/2
			h.ms++
			d := h.apply(c)
			session = max(session, d.Session)
			if len(d.Files) > 0 && !slices.Contains(inodes, d.Files[0].ID) {
				inodes[r.IntN(len(inodes))] = d.Files[0].ID
			}
			digest.Write(codec.Append(nil, d))
			if step%100 == 99 {
				digest.Write(parts(t, h.State))
			}
		}
		if got := fmt.Sprintf("%.8x", digest.Sum(nil)); got != want {
			t.Errorf("level %d: the digest is %s, want %s", level, got, want)
		}
	}
}

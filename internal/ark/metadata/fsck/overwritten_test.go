package fsck

import (
	"slices"
	"testing"

	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// storeAt stores a chunk that was written at a time, with the first chain version of an epoch.
func (f *fake) storeAt(id namespace.Inode, index uint32, at int64, epoch uint64) {
	l := chain.Listed{Chunk: wire.ChunkID(id, index), Length: chunkBytes, At: at, Version: chain.Version{Chain: epoch << topology.EpochShift}}
	for server := range uint16(2) {
		t := replicaOf(index%chains, server+1)
		f.disks[t] = append(f.disks[t], l)
	}
}

func TestOverwritten(t *testing.T) {
	f := newFake(t)
	one, two := topology.Restore{Epoch: 5, BackupAt: 100}, topology.Restore{Epoch: 8, BackupAt: 300}
	f.storeAt(f.put("at-backup-1", 100), 0, one.BackupAt, one.Epoch-1)
	f.storeAt(f.put("after-backup-1", 200, 0), 1, one.BackupAt+1, one.Epoch-1)
	f.storeAt(f.put("beyond-length", 100, 0), 1, one.BackupAt+1, one.Epoch-1)
	f.storeAt(f.put("after-restore-1", 100), 0, 200, one.Epoch)
	f.storeAt(f.put("after-backup-2", 100), 0, two.BackupAt+1, one.Epoch)
	f.storeAt(f.put("after-restore-2", 100), 0, 400, two.Epoch)
	f.run(Options{})
	f.Restores = topology.Restores{one}
	f.run(Options{}, "/after-backup-1 overwritten 100")
	f.Restores = topology.Restores{one, two}
	r := f.run(Options{}, "/after-backup-1 overwritten 100", "/after-backup-2 overwritten 0")
	if r.Summary.Affected != 2 || r.Summary.Damaged != 0 {
		t.Errorf("%+v", r.Summary)
	}
	f.run(Options{Sources: map[uint32]topology.TargetID{1: replicaOf(1, 2)}}) // a promotion lists only what it loses
}

func TestOverwrittenRanksBetweenDegradedAndMissing(t *testing.T) {
	f := newFake(t)
	f.Restores = topology.Restores{{Epoch: 5, BackupAt: 100}}
	f.storeAt(f.put("gap", 200), 0, 101, 4)
	degraded := f.put("degraded", 200)
	f.store(degraded, 0, chain.Listed{}, 1)
	f.storeAt(degraded, 1, 101, 4)
	f.run(Options{}, "/degraded overwritten 100", "/gap missing 100")
}

func TestInlineFileThatHasGrownSinceTheBackup(t *testing.T) {
	f := newFake(t)
	f.Restores = topology.Restores{{Epoch: 5, BackupAt: 100}}
	for name, writtenAt := range map[string]int64{"grown": 101, "emptied": 100} {
		id := f.file(name, 0)
		_, _ = f.Names.Open(1, id)
		if err := (namespace.Contents{Tree: f.Names}).Inline().Write(1, id, 0, []namespace.Range{{End: 1}}, []byte("a")); err != nil {
			t.Fatal(err)
		}
		f.storeAt(id, 0, writtenAt, 4)
	}
	f.run(Options{}, "/grown overwritten 0")
}

func TestInlineFileThatWasMovedSinceTheBackup(t *testing.T) {
	f := newFake(t)
	f.Restores = topology.Restores{{Epoch: 5, BackupAt: 100}}
	for name, fill := range map[string]byte{"moved": 0, "edited": 1} { // the fake's chunks have zeros
		id, all := f.file(name, 0), []namespace.Range{{End: chunkBytes}}
		_, _ = f.Names.Open(1, id)
		err := namespace.Contents{Tree: f.Names}.Inline().Write(1, id, 0, all, slices.Repeat([]byte{fill}, chunkBytes))
		if err != nil {
			t.Fatal(err)
		}
		f.storeAt(id, 0, 101, 4)
	}
	f.run(Options{}, "/edited overwritten 0")
}

func TestInlineFileThatWasEditedSinceTheRestore(t *testing.T) {
	f := newFake(t)
	f.Restores = topology.Restores{{Epoch: 5, BackupAt: 100}}
	for name, stamp := range map[string]uint64{"before": 4_999_999, "since": 5_000_000} {
		id, contents := f.file(name, 0), namespace.Contents{Tree: f.Names, Stamp: stamp}
		_, _ = f.Names.Open(1, id)
		if err := contents.Inline().Write(1, id, 0, []namespace.Range{{End: 1}}, []byte("a")); err != nil {
			t.Fatal(err)
		}
		f.storeAt(id, 0, 101, 4)
	}
	f.run(Options{}, "/before overwritten 0")
}

package ark_test

import (
	"bytes"
	"testing"
	"time"

	"gopherwood/ark"
	"gopherwood/internal/platform/vfs"
)

func TestKnownDamageSurvivesAFailover(t *testing.T) {
	t.Parallel()
	f := start(t, 3)
	c := f.dial()
	awaitStatus(t, c, "all chains are whole", isWhole)
	f.must(c.WriteFile(t.Context(), "/lost", some(1, 1000)))
	f.purge(f.attr("/lost").ID)
	if r, err := c.Check(t.Context(), ark.CheckOptions{}); err != nil || r.DamagedFiles != 1 {
		t.Fatalf("%+v, %v", r, err)
	}
	before := awaitStatus(t, c, "it responds", func(*ark.Status) bool { return true })
	f.Stop(int(before.Leader - 1))
	after := awaitStatus(t, c, "another server leads", func(s *ark.Status) bool { return s.Leader != before.Leader })
	if after.LastCheck.DamagedFiles != 1 {
		t.Errorf("%+v", after.LastCheck)
	}
}

// Servers leave the verification of whole parts to the client, which must tell them of a mismatch.
func TestReadsHaveCorruptReplicasRepaired(t *testing.T) {
	t.Parallel()
	const blocks = "/s/disk/blocks/64k.0"
	for name, read := range map[string]func(*batchTest){
		"single": func(b *batchTest) { b.has(b.reader, "/4", b.want["/4"]) },
		"batch":  func(b *batchTest) { b.readFiles(b.reader, "/4", "/4") },
	} {
		t.Run(name, func(t *testing.T) {
			withBatchTest(t, 3, func(b *batchTest) {
				b.awaitWhole(b.other)
				for corrupt := range 2 {
					stored := b.stored(corrupt, blocks)
					b.must(b.Disks[corrupt].FlipBit(blocks, int64(bytes.Index(stored, b.want["/4"]))+5000, 0))
				}
				for range 50 { // a read may choose any replica
					read(b)
				}
				time.Sleep(30 * time.Second)
				for i := range b.Disks {
					if !bytes.Contains(b.stored(i, blocks), b.want["/4"]) {
						b.Errorf("the replica on server %d was not repaired", i+1)
					}
				}
			})
		})
	}
}

func TestReadOfTheOnlyCorruptReplicaFails(t *testing.T) {
	t.Parallel()
	withBatchTest(t, 1, func(b *batchTest) {
		const blocks = "/s/disk/blocks/64k.0"
		b.must(b.Disks[0].FlipBit(blocks, int64(bytes.Index(b.stored(0, blocks), b.want["/4"])), 0))
		_, err := b.reader.ReadFile(b.ctx, "/4")
		b.fails(err, ark.ErrDamaged)
	})
}

// stored returns a file on a server's disk.
func (b *batchTest) stored(server int, name string) []byte {
	data, err := vfs.ReadFile(b.Disks[server], name, 1<<30)
	b.must(err)
	return data
}

package ark_test

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/routing"
	"gopherwood/internal/ark/sum"
	"gopherwood/internal/ark/wire"
	"gopherwood/internal/poll"
)

// TestDamage: corrupt data is never returned, and is repaired from the other replicas.
func TestDamage(t *testing.T) {
	servers := start(t, 3)
	c, ctx := servers.dial(), t.Context()
	const chunk, chunks = 4 << 20, 4
	want := some(1, chunks*chunk)
	if err := c.WriteFile(ctx, "/f", want); err != nil {
		t.Fatal(err)
	}
	f, err := os.OpenFile(filepath.Join(servers.Configs[0].Dir, "disk", "blocks", "4m.0"), os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	for i := range int64(chunks) {
		if _, err := f.WriteAt([]byte("rotten"), i*chunk+100_000); err != nil {
			t.Fatal(err)
		}
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
	f.Close()

	inode := servers.attr("/f").ID
	known := routing.New(servers.Addrs(), &wire.Dialer{})
	defer known.Close()
	whole := func(index int) bool { // reports whether the first server has an intact copy of a chunk
		if err := known.Refresh(ctx); err != nil {
			t.Fatal(err)
		}
		now, _ := known.Cluster()
		for _, one := range now.Chains { // the chunk is on one of them
			var a wire.ReadResponse
			p := make([]byte, chunk)
			q := &wire.ReadRequest{Chain: one.ID, Version: one.Version, Chunk: wire.ChunkID(inode, uint32(index)), Bytes: chunk}
			if _, err := known.Server(1).Call(ctx, wire.KindRead, q, nil, &a, p); err != nil {
				return false // it has just left the chain, to come back with what it has lost
			}
			if a.Version != (chain.Version{}) {
				return !a.Lost && a.Sum == sum.Of(want[index*chunk:(index+1)*chunk])
			}
		}
		return false
	}
	poll.NoError(t, "all chunks are repaired", func() error {
		if got, err := c.ReadFile(ctx, "/f"); err != nil || !bytes.Equal(got, want) {
			t.Fatalf("other data, %v", err)
		}
		right := 0
		for i := range chunks {
			if whole(i) {
				right++
			}
		}
		return poll.Expect(right == chunks, "%d of %d are whole", right, chunks)
	})
}

package ark

import (
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/metadata/namespace"
	metadata "gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/vfs"
)

// seedChains is how many chains three servers with a disk each begin with.
const seedChains = 24

// seed gives the first server a namespace with the directories and the empty files, which takes a tenth of the CPU time
// that commands would. All servers load it as a snapshot.
func (p *population) seed() {
	quiet, dir := slog.New(slog.DiscardHandler), filepath.Join(p.root, "seed")
	defer os.RemoveAll(dir)
	for _, s := range p.Servers {
		p.must(os.RemoveAll(dir), os.RemoveAll(dataDir(s))) // of an earlier run
	}
	db, err := database.Open(database.Config{FS: vfs.OS(), Dir: dir, Logger: quiet})
	p.must(err)
	defer db.Close()
	tree := namespace.Open(db)
	defer func() { tree.Release() }()
	namespace.RecoveryOf(tree).Skip(namespace.Inode(time.Now().Unix()) << namespace.EpochShift)
	top := namespace.Attr{ID: namespace.Root}
	if p.Top != "" {
		dir := namespace.Attr{Kind: namespace.Dir, Mode: 0o755}
		top, err = tree.Make(time.Now().UnixMilli(), top.ID, p.Top[1:], dir)
		p.must(err)
	}
	var parent namespace.Attr
	for i := range p.Size {
		now := time.Now().UnixMilli()
		if i == 0 || p.dirOf(i) != p.dirOf(i-1) {
			name := dirPath(p.dirOf(i))[1:]
			parent, err = tree.Make(now, top.ID, name, namespace.Attr{Kind: namespace.Dir, Mode: 0o755})
		}
		if layout := (namespace.Layout{ChunkBytes: metadata.ChunkBytes, First: uint32(i % seedChains), Stripe: seedChains}); err == nil && i%dataEvery != 0 {
			_, err = tree.Make(now, parent.ID, fileName(i), namespace.Attr{Mode: 0o644, Layout: layout})
		}
		if err == nil && tree.SaveDue() {
			before := tree
			tree, err = before.Saved(db.NewBatch())
			before.Release()
		}
		if err != nil {
			p.Fatalf("seed %s: %v", p.path(i), err)
		}
	}
	p.must(offline.Seed(offline.RestoreConfig{Dir: filepath.Join(dataDir(p.Servers[0]), "master"), ServerID: 1, Logger: quiet}, func(w io.Writer) error {
		out := &codec.Writer{W: w}
		if err := out.Write(map[int]any{1: topology.Cluster{Level: topology.MaxLevel}, 6: topology.MaxLevel + 1}); err != nil { // docs/format/ark-masters.md
			return err
		}
		return tree.Dump(out)
	}))
}

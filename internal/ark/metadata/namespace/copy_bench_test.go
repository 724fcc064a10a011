package namespace

import (
	"fmt"
	"testing"
)

// BenchmarkSnapshot copies b.N files, which are in directories of a thousand, three levels down.
func BenchmarkSnapshot(b *testing.B) {
	tree := newTree(b)
	DirNamesOf(tree).Begin()
	c := Contents{Tree: tree, Now: 1}
	saveIfDue := func() {
		if tree.SaveDue() {
			save(b, tree)
		}
	}
	top, _ := tree.Make(1, Root, "data", Attr{Kind: Dir})
	train, _ := tree.Make(1, top.ID, "train", Attr{Kind: Dir})
	var dir Attr
	for i := range b.N {
		if i%1000 == 0 {
			dir, _ = tree.Make(1, train.ID, fmt.Sprint(i), Attr{Kind: Dir})
		}
		a, _ := tree.Make(1, dir.ID, fmt.Sprint(i, ".jpg"), Attr{Layout: Layout{ChunkBytes: 1 << 22, Stripe: 1}})
		if err := c.Report(a.ID, 0, 100_000, []Range{{End: 100_000}}); err != nil {
			b.Fatal(err)
		}
		saveIfDue()
	}
	b.ResetTimer()
	id, err := c.Copier().Begin(1, top.ID, Root, "v1", true, nil)
	for more := true; more && err == nil; saveIfDue() {
		more, err = c.Copier().Step(id, Root, "v1", 64)
	}
	if err != nil || c.Shares().Bytes() != int64(b.N)*100_000 {
		b.Fatalf("%d bytes are shared: %v", c.Shares().Bytes(), err)
	}
}

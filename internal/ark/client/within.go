package client

import (
	"context"

	"gopherwood/internal/ark/metadata/namespace"
)

type withinKey struct{}

// Within returns a context that sets wire.Query.Within in all queries. It does not affect commands. The caller must
// have required topology.LevelLeases.
func Within(ctx context.Context, dir namespace.Inode) context.Context {
	return context.WithValue(ctx, withinKey{}, dir)
}

func within(ctx context.Context) namespace.Inode {
	dir, _ := ctx.Value(withinKey{}).(namespace.Inode)
	return dir
}

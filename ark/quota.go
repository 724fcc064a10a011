package ark

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// Quota is the limits of a directory, and its usage. Everything below the directory counts: each name as a file, and for each name
// of a regular file its length.
type Quota struct {
	Path     string `json:"path"`
	MaxBytes int64  `json:"max_bytes"` // 0: no limit
	MaxFiles int64  `json:"max_files"` // likewise
	Bytes    int64  `json:"bytes"`
	Files    int64  `json:"files"`
	Counting bool   `json:"counting,omitempty"` // the quota is new, and Bytes and Files are still incomplete
}

// Limits holds new limits for [Quotas.Set]. A nil field leaves its limit unchanged, and 0 removes it.
type Limits struct{ Bytes, Files *int64 }

// Quotas are the limits of directories. A change that would exceed one fails with [ErrQuota].
type Quotas struct{ c *Client }

// Quotas returns the file system's quotas.
func (c *Client) Quotas() Quotas { return Quotas{c} }

// Set changes the limits of a directory, and waits until its usage has been counted. Without limits it has no quota.
func (q Quotas) Set(ctx context.Context, dir string, l Limits) (Quota, error) {
	var err error
	if !q.c.user().Privileged() {
		_, err = q.c.resolve(ctx, dir)
	}
	var d *wire.Result
	if err == nil {
		d, err = q.c.core.Do(ctx, &wire.Command{Op: wire.OpSetQuota, Path: clean(dir), Quota: (*wire.QuotaChange)(&l)})
	}
	for err == nil {
		var all []wire.QuotaInfo
		switch all, err = q.above(ctx, d.Files[0].ID); {
		case err != nil:
		case len(all) == 0 || all[0].Use.Dir != d.Files[0].ID || !isLimited(&all[0].Use.Quota):
			return Quota{Path: clean(dir)}, nil
		case !all[0].Use.Counting:
			return quotaOf(all[0]), nil
		case !concurrent.Sleep(ctx, pollEvery):
			err = ctx.Err()
		}
	}
	return Quota{}, pathError("set quota", dir, explainTooMany(err))
}

// Of returns the quotas that apply to a directory: its own and those above it, the nearest first.
func (q Quotas) Of(ctx context.Context, dir string) ([]Quota, error) {
	all, err := q.listAbove(ctx, dir, isLimited)
	return convert(all, quotaOf), err
}

// All returns all quotas, sorted by path. A path ends with "..." at a directory that the caller may not list.
func (q Quotas) All(ctx context.Context) ([]Quota, error) {
	all, err := q.list(ctx, isLimited)
	return convert(all, quotaOf), err
}

func isLimited(q *namespace.Quota) bool { return q.Limit != namespace.Usage{} }

// listAbove is Of for one kind of record. Caches and snapshots have the same records as quotas.
func (q Quotas) listAbove(ctx context.Context, dir string, is func(*namespace.Quota) bool) ([]wire.QuotaInfo, error) {
	a, err := q.c.resolveDir(ctx, dir)
	if err != nil {
		return nil, pathError("stat", dir, err)
	}
	all, err := q.above(ctx, a.ID)
	return slices.DeleteFunc(all, func(q wire.QuotaInfo) bool { return !is(&q.Use.Quota) }), err
}

// list is All for one kind of record.
func (q Quotas) list(ctx context.Context, is func(*namespace.Quota) bool) ([]wire.QuotaInfo, error) {
	all, err := q.above(ctx, 0)
	all = slices.DeleteFunc(all, func(q wire.QuotaInfo) bool { return !is(&q.Use.Quota) })
	slices.SortFunc(all, func(a, b wire.QuotaInfo) int { return cmp.Compare(a.Path, b.Path) })
	q.c.user().Redact(ctx, all, func(q *wire.QuotaInfo) *string { return &q.Path })
	return all, err
}

func explainTooMany(err error) error {
	if errors.Is(err, namespace.TooMany) {
		const text = "a cluster has up to %d quotas, caches and snapshots: remove one first"
		return &RefusedError{fmt.Sprintf(text, namespace.MaxQuotas)}
	}
	return err
}

func (q Quotas) above(ctx context.Context, dir namespace.Inode) (all []wire.QuotaInfo, err error) {
	err = q.c.core.Read(ctx, wire.KindQuotas, &wire.SpaceRequest{FileSystem: q.c.core.Cluster().ID, Dir: dir}, &all)
	return all, err
}

func quotaOf(q wire.QuotaInfo) Quota {
	return Quota{q.Path, q.Use.Limit.Bytes, q.Use.Limit.Files, q.Use.Used.Bytes, q.Use.Used.Files, q.Use.Counting}
}

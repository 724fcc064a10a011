package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/zk"
)

// Each change of a quota is one transaction, so a refused one changes nothing.

func (f QuotaFigures) isHard() bool { return f.get(hardCount) >= 0 || f.get(hardBytes) >= 0 }

// KeepZooKeeperFigures removes the figures that only Gopherwood knows.
func KeepZooKeeperFigures(f QuotaFigures) {
	for _, name := range []string{wire.QuotaMark, requestRate, byteRate, watches, ephemerals} {
		delete(f, name)
	}
}

// apply changes limits. Setting a hard limit marks the quota for enforcement, and removing the last one unmarks it.
func (f QuotaFigures) apply(change QuotaFigures) {
	maps.Copy(f, change)
	if change.isHard() {
		f[wire.QuotaMark] = 1
	} else if !f.isHard() {
		delete(f, wire.QuotaMark)
	}
}

// ChangeQuota changes the limits of an existing quota, and returns them.
func ChangeQuota(ctx context.Context, c *client.Client, path string, change QuotaFigures) (QuotaFigures, error) {
	for {
		limits, version, err := FiguresOf(ctx, c, path, QuotaLimits)
		if err != nil {
			return nil, err
		}
		limits.apply(change)
		_, err = c.Set(ctx, zk.Join(QuotaNode(path), QuotaLimits), []byte(limits.String()), version)
		if !errors.Is(err, zk.ErrBadVersion) { // somebody else changed another limit
			return limits, err
		}
	}
}

// createQuota creates the two znodes of a quota and their missing parents, and returns the limits.
func createQuota(ctx context.Context, c *client.Client, path string, change QuotaFigures) (QuotaFigures, error) {
	limits := QuotaFigures{softCount: -1, softBytes: -1, hardCount: -1, hardBytes: -1}
	limits.apply(change)
	stats := zk.Join(QuotaNode(path), QuotaStats)
	for {
		txn := new(client.Txn)
		parents, err := missingParents(ctx, c, stats)
		if err != nil {
			return nil, err
		}
		for _, parent := range parents {
			txn.Create(parent, nil, client.CreateOptions{})
		}
		if err := deleteIfThere(ctx, c, txn, stats); err != nil {
			return nil, err
		}
		txn.Create(zk.Join(QuotaNode(path), QuotaLimits), []byte(limits.String()), client.CreateOptions{})
		txn.Create(stats, []byte(QuotaFigures{softCount: 0, softBytes: 0}.String()), client.CreateOptions{})
		if _, err := c.Multi(ctx, txn); !parentAppeared(err, parents) {
			return limits, plainError(err)
		}
	}
}

// DeleteQuota removes a quota.
func DeleteQuota(ctx context.Context, c *client.Client, path string) error {
	for {
		txn, err := quotaDeletion(ctx, c, path)
		if err != nil {
			return err
		}
		if _, err := c.Multi(ctx, txn); !errors.Is(err, zk.ErrNotEmpty) { // a quota was added beside it
			return plainError(err)
		}
	}
}

// quotaDeletion deletes the two znodes of a quota, and those above them that are then empty.
func quotaDeletion(ctx context.Context, c *client.Client, path string) (*client.Txn, error) {
	if _, _, err := FiguresOf(ctx, c, path, QuotaLimits); errors.Is(err, zk.ErrNoNode) {
		return nil, err
	}
	node := QuotaNode(path)
	txn := new(client.Txn).Delete(zk.Join(node, QuotaLimits), client.AnyVersion)
	if err := deleteIfThere(ctx, c, txn, zk.Join(node, QuotaStats)); err != nil {
		return nil, err
	}
	for deleted := txn.Len(); node != quotaRoot; node, deleted = zk.Parent(node), 1 {
		stat, _, err := c.Exists(ctx, node)
		if err != nil && !errors.Is(err, zk.ErrNoAuth) {
			return nil, err
		}
		if int(stat.NumChildren) != deleted {
			break
		}
		txn.Delete(node, client.AnyVersion)
	}
	return txn, nil
}

func deleteIfThere(ctx context.Context, c *client.Client, txn *client.Txn, path string) error {
	there, err := exists(ctx, c, path)
	if there {
		txn.Delete(path, client.AnyVersion)
	}
	return err
}

// warnUnenforced says so if the server that c is connected to does not enforce the hard limits of a quota.
func warnUnenforced(ctx context.Context, c *client.Client, errs io.Writer, path string, limits QuotaFigures) {
	if !limits.isHard() {
		return
	}
	var why string
	switch setting, _, err := c.Get(ctx, wire.QuotaEnforcementPath); {
	case err != nil || string(setting) == wire.EnforceAsZooKeeper:
		why = "unless the servers have enforceQuota=true"
		if limits[wire.QuotaMark] == 1 {
			why += ", or until Gopherwood 0.6.0 or later has taken over from them"
		}
	case string(setting) == wire.EnforceNoQuotas:
		why = "because the server has enforceQuota=false"
	case string(setting) == wire.EnforceMarkedQuotas && limits[wire.QuotaMark] != 1:
		why = "until you set one again with gopherwood quota set, or the servers have enforceQuota=true"
	default:
		return
	}
	fmt.Fprintf(errs, "gopherwood: the hard limits of %s are not enforced %s\n", path, why)
}

package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// rehearse returns the error that a transaction would fail with now, and changes nothing. It appends two checks of
// which one must fail, so the server evaluates the operations with their ACLs, versions and quotas, and then rolls them
// back.
func rehearse(ctx context.Context, c *client.Client, txn *client.Txn) error {
	own := txn.Len()
	_, err := c.Multi(ctx, txn.Check(zk.Root, 0).Check(zk.Root, 1))
	if failed, ok := errors.AsType[*client.TxnError](err); ok && failed.Index >= own {
		return nil
	}
	return err
}

// rehearseDeleteAll counts the znodes of a subtree, and fails if the ACL of a parent forbids deleting one. The server
// is asked once for each distinct ACL.
func rehearseDeleteAll(ctx context.Context, c *client.Client, root string, progress *Progress) (int64, error) {
	total, err := countDeletable(ctx, c, root, progress)
	if err != nil {
		return 0, err
	}
	lastParent, allowed := "", map[string]bool{aclText(zk.OpenACL()): true}
	return total, c.Walk(ctx, root, client.WalkOptions{Progress: progress.Set}, func(e client.Entry) error {
		parent := path.Dir(e.Path)
		if parent == lastParent {
			return nil
		}
		lastParent = parent
		list, _, unreadable := c.ACL(ctx, parent)
		if unreadable == nil && allowed[aclText(list)] {
			return nil
		}
		err := rehearse(ctx, c, new(client.Txn).Delete(e.Path, client.AnyVersion))
		if err != nil && !errors.Is(err, zk.ErrNotEmpty) && !errors.Is(err, zk.ErrNoNode) {
			return err
		}
		allowed[aclText(list)] = true
		return nil
	})
}

// previewSetACL asks for a version that no znode has, which the server checks after the ACL and the permission.
func (s *Shell) previewSetACL(
	ctx context.Context, c *client.Client, out io.Writer, path string, list []zk.ACL, version int32,
) error {
	_, refusal := c.SetACL(ctx, path, list, math.MinInt32)
	if !errors.Is(refusal, zk.ErrBadVersion) {
		return refusal
	}
	old, stat, err := c.ACL(ctx, path)
	if err != nil {
		return err
	}
	if version != client.AnyVersion && version != stat.Aversion {
		return refusal
	}
	return s.wouldDo(out, map[string]any{"path": path, "old": aclText(old), "new": aclText(list)},
		"would replace the ACL of %s, which is:\n%s", cliutil.Printable(path), aclLines(old))
}

// wouldDo prints the result of a dry run. fields are those of its JSON.
func (s *Shell) wouldDo(out io.Writer, fields map[string]any, format string, args ...any) error {
	fields["dryRun"] = true
	return s.emitf(out, fields, "%s\n%s\n", fmt.Sprintf(format, args...), cliutil.DryRunNote)
}

// previewQuotaDelete shows the limits that change names, or all if it is empty.
func (s *Shell) previewQuotaDelete(
	ctx context.Context, c *client.Client, out io.Writer, path string, change QuotaFigures,
) error {
	limits, _, err := FiguresOf(ctx, c, path, QuotaLimits)
	if err != nil {
		return err
	}
	txn := new(client.Txn).Set(zk.Join(QuotaNode(path), QuotaLimits), []byte(limits.String()), client.AnyVersion)
	if len(change) == 0 {
		if txn, err = quotaDeletion(ctx, c, path); err != nil {
			return err
		}
	}
	if err := rehearse(ctx, c, txn); err != nil {
		return plainError(err)
	}
	removed, text := map[string]int64{}, []string{}
	for _, flag := range quotaFlags {
		if _, named := change[flag.Figure]; (named || len(change) == 0) && limits.get(flag.Figure) >= 0 {
			removed[flag.name] = limits[flag.Figure]
			text = append(text, fmt.Sprintf("--%s %d", flag.name, limits[flag.Figure]))
		}
	}
	return s.wouldDo(out, map[string]any{"path": path, "removed": removed},
		"would remove these limits of %s: %s", cliutil.Printable(path), cmp.Or(strings.Join(text, " "), "none"))
}

package shell

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// createWithParents creates a znode and its missing parents in one transaction, all with the same ACL. If that ACL does
// not let the caller create children, the parents also have an entry for the caller until the znode exists.
func createWithParents(
	ctx context.Context, c *client.Client, path string, data []byte, o client.CreateOptions,
) (string, error) {
	var interim []zk.ACL
	for {
		parents, err := missingParents(ctx, c, path)
		if err != nil {
			return "", err
		}
		if len(parents) == 0 {
			return c.Create(ctx, path, data, o)
		}
		txn := new(client.Txn)
		for _, parent := range parents {
			txn.Create(parent, nil, client.CreateOptions{ACL: slices.Concat(o.ACL, interim)})
		}
		results, err := c.Multi(ctx, txn.Create(path, data, o))
		failed, _ := errors.AsType[*client.TxnError](err)
		switch {
		case err == nil && interim != nil:
			return results[len(parents)].Path, setACLs(ctx, c, parents, o.ACL)
		case err == nil:
			return results[len(parents)].Path, nil
		case failed != nil && failed.Code == zk.ErrNoAuth && failed.Index > 0 && interim == nil:
			if interim, err = interimACL(ctx, c, o.ACL); err != nil {
				return "", err
			}
		case !parentAppeared(err, parents):
			return "", plainError(err)
		}
	}
}

// missingParents returns the ancestors of path that do not exist, from the top down.
func missingParents(ctx context.Context, c *client.Client, path string) (parents []string, err error) {
	for path = zk.Parent(path); path != zk.Root; path = zk.Parent(path) {
		if there, err := exists(ctx, c, path); there || err != nil {
			return parents, err
		}
		parents = slices.Insert(parents, 0, path)
	}
	return parents, nil
}

// parentAppeared reports whether a transaction that begins by creating parents has lost a race for one of them.
func parentAppeared(err error, parents []string) bool {
	failed, ok := errors.AsType[*client.TxnError](err)
	return ok && failed.Code == zk.ErrNodeExists && failed.Index < len(parents)
}

// plainError is the error of a transaction as that of the operation that failed.
func plainError(err error) error {
	if failed, ok := errors.AsType[*client.TxnError](err); ok && failed.Index >= 0 {
		return &client.Error{Op: failed.Op, Path: failed.Path, Cause: failed.Code}
	}
	return err
}

// interimACL lets only this caller create children and set the ACL. A caller without a login gets a random one, since
// others may share its address.
func interimACL(ctx context.Context, c *client.Client, acl []zk.ACL) ([]zk.ACL, error) {
	own := []zk.ACL{{Perms: zk.PermCreate | zk.PermAdmin, ID: zk.ID{Scheme: "auth"}}}
	if slices.ContainsFunc(acl, isAuthEntry) { // the server has accepted it, so there is a login
		return own, nil
	}
	if ids, err := c.WhoAmI(ctx); err == nil && slices.ContainsFunc(ids, isLogin) {
		return own, nil
	}
	return own, c.AddAuth(ctx, client.Auth{Scheme: "digest", Auth: []byte("gopherwood-create:" + rand.Text())})
}

func isAuthEntry(a zk.ACL) bool { return a.ID.Scheme == "auth" }

// isLogin reports whether the scheme auth stands for an identity.
func isLogin(id zk.ID) bool {
	return id.Scheme == "digest" || id.Scheme == "sasl" || id.Scheme == "x509"
}

func setACLs(ctx context.Context, c *client.Client, paths []string, acl []zk.ACL) error {
	for _, path := range slices.Backward(paths) {
		if _, err := c.SetACL(ctx, path, acl, 0); err != nil {
			return fmt.Errorf("the znode was created, but the new parents down to %s still let you create children; "+
				"correct them with gopherwood acl set: %w", cliutil.Printable(path), err)
		}
	}
	return nil
}

// checkACL fails unless an existing znode is known to have the requested ACL, in any order.
func checkACL(ctx context.Context, c *client.Client, path string, requested []zk.ACL) error {
	found, _, err := c.ACL(ctx, path)
	if err != nil {
		return fmt.Errorf("%s exists, and its ACL cannot be compared with --acl: %w", cliutil.Printable(path), err)
	}
	var ids []zk.ID
	if slices.ContainsFunc(requested, isAuthEntry) {
		if ids, err = c.WhoAmI(ctx); err != nil {
			return err
		}
	}
	want := expandACL(requested, slices.DeleteFunc(ids, func(id zk.ID) bool { return !isLogin(id) }), found)
	if containsAll(want, found) && containsAll(found, want) {
		return nil
	}
	return &cliutil.CodeError{Code: cliutil.ExitExists, Err: fmt.Errorf(
		"%s exists with the ACL %s, which differs from --acl; gopherwood acl set replaces it",
		cliutil.Printable(path), cliutil.Escaped(aclText(found)))}
}

// expandACL replaces the scheme auth by the logins. The server does not tell a client its password's hash, so that is
// taken from the user's entry in found, unless it is masked.
func expandACL(acl []zk.ACL, logins []zk.ID, found []zk.ACL) (expanded []zk.ACL) {
	for _, entry := range acl {
		if !isAuthEntry(entry) || len(logins) == 0 {
			expanded = append(expanded, entry)
			continue
		}
		for _, id := range logins {
			if i := slices.IndexFunc(found, func(a zk.ACL) bool { return hasHashOf(a.ID, id) }); i >= 0 {
				id = found[i].ID
			}
			expanded = append(expanded, zk.ACL{Perms: entry.Perms, ID: id})
		}
	}
	return expanded
}

func hasHashOf(stored, login zk.ID) bool {
	hash, ok := strings.CutPrefix(stored.ID, login.ID+":")
	return ok && hash != "x" && stored.Scheme == "digest" && login.Scheme == "digest"
}

func containsAll(list, entries []zk.ACL) bool {
	return !slices.ContainsFunc(entries, func(a zk.ACL) bool { return !slices.Contains(list, a) })
}

package zkcli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

func (z *zkCli) addAuth(ctx context.Context, a zkArgs) error {
	auth := client.Auth{Scheme: a.word(0), Auth: []byte(a.word(1))}
	if err := z.c.AddAuth(ctx, auth); err != nil {
		return err
	}
	z.auth = append(z.auth, auth)
	return nil
}

func (z *zkCli) whoAmI(ctx context.Context, _ zkArgs) error {
	ids, err := z.c.WhoAmI(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(z.out, "Auth scheme: User")
	for _, id := range ids {
		fmt.Fprintln(z.out, id.Scheme+": "+id.ID)
	}
	return nil
}

// csv is a text as Java's records print it, and without control characters.
func csv(text string) string {
	return cliutil.Escaped(strings.NewReplacer("\x00", "%00", "\n", "%0A", "\r", "%0D", ",", "%2C", "}", "%7D", "%", "%25").Replace(text))
}

func (z *zkCli) getACL(ctx context.Context, a zkArgs) error {
	list, stat, err := z.c.ACL(ctx, a.word(0))
	if err != nil {
		return err
	}
	for _, e := range list {
		// As Java prints an Id.
		fmt.Fprintf(z.out, "'%s,'%s\n: %s\n", csv(e.ID.Scheme), csv(e.ID.ID), wire.PermText(e.Perms))
	}
	return z.statIf(a, stat, nil)
}

// parseACL reads an ACL. ZooKeeper's shell leaves out what it can't read, and so may close a node to those whom it
// was meant for. Here all of it is refused then.
func (z *zkCli) parseACL(text string) ([]zk.ACL, error) {
	list, err := shell.ParseACL(text)
	if err == nil {
		return list, nil
	}
	for entry := range strings.SplitSeq(text, ",") {
		if strings.Count(entry, ":") < 2 {
			fmt.Fprintln(z.errs, entry+" does not have the form scheme:id:perm")
			continue
		}
		for _, c := range entry[strings.LastIndex(entry, ":")+1:] {
			if !strings.ContainsRune(wire.PermLetters, c) {
				fmt.Fprintln(z.errs, "Unknown perm type: "+string(c))
			}
		}
	}
	return nil, &client.Error{Op: "acl", Path: "null", Cause: zk.ErrInvalidACL} // Java's client refuses it without a path
}

func (z *zkCli) setACL(ctx context.Context, a zkArgs) error {
	list, err := z.parseACL(a.word(1))
	if err != nil {
		return err
	}
	version, err := a.version()
	if err != nil {
		return err
	}
	if !a.has("R") {
		stat, err := z.c.SetACL(ctx, a.word(0), list, version)
		return z.statIf(a, stat, err)
	}
	return z.setACLBelow(ctx, a.word(0), list, version)
}

// setACLBelow sets the ACL of a subtree. It goes on after a node that refuses, and returns the first such error.
func (z *zkCli) setACLBelow(ctx context.Context, root string, list []zk.ACL, version int32) error {
	var paths shell.Sorter
	defer paths.Close()
	progress := shell.NewProgress(z.stderr)
	defer progress.Clear()
	// All paths first: the new ACL may forbid listing.
	failed := shell.WalkReadable(ctx, z.c, root, client.WalkOptions{Progress: progress.Set}, func(e client.Entry) error { return paths.Add(e.Path) })
	if failed != nil && !shell.IsPartial(failed) {
		return failed
	}
	var refused error
	err := paths.Each(func(path string) error {
		_, err := z.c.SetACL(ctx, path, list, version)
		switch code, _ := errors.AsType[zk.Code](err); code {
		case zk.ErrNoNode:
		case zk.ErrNoAuth, zk.ErrBadVersion, zk.ErrBadArguments:
			refused = cmp.Or(refused, err)
		default:
			return err
		}
		return nil
	})
	return errors.Join(err, failed, refused)
}

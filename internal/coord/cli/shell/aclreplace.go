package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

const aclReplaceHelp = `OLD and NEW are identities, as scheme:id. NEW gets the permissions that OLD has, in the ACL of
PATH and of every znode below it, and other entries stay. The command needs READ and ADMIN on those znodes, and can be
repeated.

To rotate a digest password, run it with --keep, restart the clients with the new password, and run it again without.`

// aclReplacement is one run of acl replace.
type aclReplacement struct {
	old, new     zk.ID
	keep, dryRun bool
	changed      atomic.Int64
}

func newACLReplaceCmd() *cobra.Command {
	s, r := &Shell{longRunning: true}, &aclReplacement{}
	cmd := s.command("replace PATH OLD NEW", "Replace an identity in the ACLs of a subtree", aclReplaceHelp,
		cobra.ExactArgs(3), func(cmd *cobra.Command, args []string) error {
			for i, id := range []*zk.ID{&r.old, &r.new} {
				id.Scheme, id.ID, _ = strings.Cut(args[1+i], ":")
				if id.ID == "" || id.Scheme == "digest" && !digestID.MatchString(id.ID) || args[1] == args[2] {
					return cliutil.Usagef("OLD and NEW must be two identities without permissions, such as sasl:bob, " +
						"or digest: and what gopherwood acl-digest prints")
				}
			}
			return s.onPath(r.run(s))(cmd, args)
		})
	cmd.Flags().BoolVar(&r.keep, "keep", false, "keep OLD beside NEW")
	cliutil.DryRunVar(cmd.Flags(), &r.dryRun, "count the ACLs that would change")
	return cmd
}

// digestID is a user and the base64 of a hash of at least 128 bits, and so no password in the clear.
var digestID = regexp.MustCompile(`^[^:]+:[A-Za-z0-9+/]{22,}=*$`)

func (r *aclReplacement) run(s *Shell) func(context.Context, *client.Client, string, io.Writer) error {
	return func(ctx context.Context, c *client.Client, top string, out io.Writer) error {
		paths, err := Walk(ctx, c, top) // first, since the caller may be about to lose its own access
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		g, ctx := errgroup.WithContext(ctx)
		g.SetLimit(maxACLWrites)
		for _, path := range paths {
			g.Go(func() error { return r.replace(ctx, c, path) })
		}
		if err := g.Wait(); err != nil {
			return fmt.Errorf("stopped after %d ACLs: %w", r.changed.Load(), err)
		}
		fields := map[string]any{"path": top, "znodes": len(paths), "changed": r.changed.Load()}
		if r.dryRun {
			return s.wouldDo(out, fields, "would change the ACLs of %d of %d znodes", r.changed.Load(), len(paths))
		}
		return s.emitf(out, fields, "changed the ACLs of %d of %d znodes\n", r.changed.Load(), len(paths))
	}
}

// replace changes the ACL of one znode, if that is needed.
func (r *aclReplacement) replace(ctx context.Context, c *client.Client, path string) error {
	was, stat, err := c.ACL(ctx, path)
	var list []zk.ACL
	for _, a := range was {
		if user, _, _ := strings.Cut(r.old.ID, ":"); a.ID == (zk.ID{Scheme: "digest", ID: user + ":x"}) {
			err = &client.Error{Op: "acl replace", Path: path, Cause: zk.ErrNoAuth} // the hash is masked
		}
		if a.ID != r.old || r.keep {
			list = append(list, a)
		}
		if successor := (zk.ACL{Perms: a.Perms, ID: r.new}); a.ID == r.old && !slices.Contains(was, successor) {
			list = append(list, successor)
		}
	}
	if err == nil && slices.Equal(list, was) {
		return nil
	}
	if err == nil && !r.dryRun {
		_, err = c.SetACL(ctx, path, list, stat.Aversion)
	}
	switch {
	case errors.Is(err, zk.ErrBadVersion):
		return r.replace(ctx, c, path)
	case errors.Is(err, zk.ErrNoNode):
		return nil
	case err == nil:
		r.changed.Add(1)
	}
	return err
}

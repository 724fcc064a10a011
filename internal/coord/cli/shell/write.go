package shell

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

func newSetCmd() *cobra.Command {
	s := &Shell{}
	var version int32
	cmd := s.command("set PATH DATA", "Replace a znode's data", dataHelp, cobra.ExactArgs(2),
		func(cmd *cobra.Command, args []string) error {
			if err := checkPath(args[0]); err != nil {
				return err
			}
			data, err := readData(args[1], cmd.InOrStdin())
			if err != nil {
				return err
			}
			return s.with(cmd, func(ctx context.Context, c *client.Client) error {
				stat, err := c.Set(ctx, args[0], data, version)
				if err != nil {
					return lostWith(data, err)
				}
				return s.wrote(cmd.OutOrStdout(), args[0], stat)
			})
		})
	cmd.Flags().Int32Var(&version, "version", client.AnyVersion, "expected data version; -1 matches any")
	cliutil.AtLeast(cmd.Flags(), "version", int(client.AnyVersion))
	return cmd
}

// lostWith says why a connection was probably lost with a request that has so much data: a server hangs up on one that
// is too long, without a word.
func lostWith(data []byte, err error) error {
	if !errors.Is(err, zk.ErrConnectionLoss) || len(data) <= wire.DefaultMaxFrame {
		return err
	}
	return fmt.Errorf("%w: the data is %d bytes, and servers accept requests of up to %d bytes unless jute.maxbuffer is raised", err, len(data), wire.DefaultMaxFrame)
}

// wrote prints the outcome of set and acl set.
func (s *Shell) wrote(w io.Writer, path string, stat zk.Stat) error {
	v := struct {
		Path string    `json:"path"`
		Stat *jsonStat `json:"stat"`
	}{path, jsonStatOf(stat)}
	return s.emitf(w, v, "")
}

func newCreateCmd() *cobra.Command {
	s := &Shell{}
	var f CreateFlags
	cmd := s.command("create PATH [DATA]", "Create a znode and print its path",
		dataHelp+" Without DATA the znode has no data. With --ephemeral the command keeps its session open until Ctrl-C.\n\n"+aclHelp,
		cobra.RangeArgs(1, 2), func(cmd *cobra.Command, args []string) error { return f.run(s, cmd, args) })
	f.register(cmd)
	return cmd
}

// OpenACL is what a node has if nothing else is said.
const OpenACL = "world:anyone:cdrwa"

// CreateFlags is what kind of node to create.
type CreateFlags struct {
	Ephemeral, Sequential, Container, parents bool
	TTL                                       time.Duration
	ACL                                       string
}

func (f *CreateFlags) register(cmd *cobra.Command) {
	fs := cmd.Flags()
	fs.BoolVarP(&f.Ephemeral, "ephemeral", "e", false, "create an ephemeral znode, deleted when this command exits")
	fs.BoolVarP(&f.Sequential, "sequential", "s", false, "append a sequence number to the name")
	fs.BoolVarP(&f.Container, "container", "c", false, "create a container, deleted when its last child is gone")
	fs.VarP(cliutil.Duration(&f.TTL), "ttl", "t", "delete the znode once it is childless and unmodified for this long")
	fs.BoolVarP(&f.parents, "parents", "p", false,
		"create missing parents, with the same ACL; an existing znode keeps its data, but must match --acl")
	fs.StringVar(&f.ACL, "acl", OpenACL, "access control list")
}

// Options checks the combination of flags.
func (f *CreateFlags) Options() (client.CreateOptions, error) {
	o := client.CreateOptions{TTL: f.TTL}
	switch {
	case f.TTL != 0 && f.TTL < time.Millisecond:
		return o, cliutil.Usagef("--ttl %v: must be at least 1ms", f.TTL)
	case f.TTL.Milliseconds() > zk.MaxTTL:
		return o, cliutil.Usagef("--ttl %v: must be at most %v", f.TTL, time.Duration(zk.MaxTTL)*time.Millisecond)
	case f.Ephemeral && f.Container, (f.Ephemeral || f.Container) && f.TTL != 0:
		return o, cliutil.Usagef("--ephemeral, --container and --ttl exclude each other")
	case f.Container && f.Sequential:
		return o, cliutil.Usagef("a container node cannot be sequential")
	case f.Ephemeral && f.Sequential:
		o.Mode = zk.ModeEphemeralSequential
	case f.Ephemeral:
		o.Mode = zk.ModeEphemeral
	case f.Container:
		o.Mode = zk.ModeContainer
	case f.TTL != 0 && f.Sequential:
		o.Mode = zk.ModeTTLSequential
	case f.TTL != 0:
		o.Mode = zk.ModeTTL
	case f.Sequential:
		o.Mode = zk.ModePersistentSequential
	}
	var err error
	if f.ACL != OpenACL { // an empty one is a mistake, not a node that is open to everybody
		o.ACL, err = ParseACL(f.ACL)
	}
	return o, err
}

func (f *CreateFlags) run(s *Shell, cmd *cobra.Command, args []string) error {
	o, err := f.Options()
	if err != nil {
		return err
	}
	validate := checkPath
	if o.Mode.IsSequential() {
		validate = zk.ValidateSequentialPath
	}
	if err := validate(args[0]); err != nil {
		return cliutil.UsageError{Err: err}
	}
	var data []byte
	if len(args) > 1 {
		if data, err = readData(args[1], cmd.InOrStdin()); err != nil {
			return err
		}
	}
	return s.with(cmd, func(ctx context.Context, c *client.Client) error {
		if err := f.create(ctx, c, s, cmd, args[0], data, o); err != nil || !f.Ephemeral {
			return err
		}
		hold, cancel := cliutil.Until(cmd.Context())
		defer cancel()
		select {
		case <-hold.Done():
			_ = c.Close() // the node goes with the session, at the latest after its timeout
			return nil
		case <-c.Done():
			return c.Err()
		}
	})
}

func (f *CreateFlags) create(ctx context.Context, c *client.Client, s *Shell, cmd *cobra.Command, path string, data []byte, o client.CreateOptions) error {
	var created string
	var err error
	if f.parents {
		created, err = createWithParents(ctx, c, path, data, o)
	} else {
		created, err = c.Create(ctx, path, data, o)
	}
	if f.parents && created == "" && !o.Mode.IsSequential() && isThere(ctx, c, path, err) {
		if cmd.Flags().Changed("acl") {
			requested, _ := ParseACL(f.ACL) // Options has checked it
			if err := checkACL(ctx, c, path, requested); err != nil {
				return err
			}
		}
		created, err = path, nil
		f.found(ctx, c, cmd.ErrOrStderr(), path, data)
	}
	if err != nil {
		return lostWith(data, err)
	}
	return s.emitf(cmd.OutOrStdout(), map[string]string{"path": created}, "%s\n", created)
}

// isThere says whether a create has failed because the node exists.
func isThere(ctx context.Context, c *client.Client, path string, err error) bool {
	if errors.Is(err, zk.ErrNoAuth) { // it may be there all the same
		there, err := exists(ctx, c, path)
		return there && err == nil
	}
	return errors.Is(err, zk.ErrNodeExists)
}

// found says what is not as it was asked for, if create -p finds the node.
func (f *CreateFlags) found(ctx context.Context, c *client.Client, errs io.Writer, path string, data []byte) {
	if f.Ephemeral {
		fmt.Fprintf(errs, "gopherwood: %s already existed, so it will not be deleted when this command exits\n", path)
	}
	if data == nil {
		return
	}
	if there, _, err := c.Get(ctx, path); err != nil || !bytes.Equal(there, data) {
		fmt.Fprintf(errs, "gopherwood: %s existed and keeps its data; gopherwood set replaces it\n", path)
	}
}

// exists says whether there is a node, which may be one that this client may not read.
func exists(ctx context.Context, c *client.Client, path string) (bool, error) {
	_, ok, err := c.Exists(ctx, path)
	if errors.Is(err, zk.ErrNoAuth) {
		return true, nil
	}
	return ok, err
}

func newDeleteCmd() *cobra.Command {
	s := &Shell{}
	var version int32
	cmd := s.command("delete PATH", "Delete a znode that has no children", "", cobra.ExactArgs(1),
		s.onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			if !s.dryRun {
				return c.Delete(ctx, path, version)
			}
			if err := rehearse(ctx, c, new(client.Txn).Delete(path, version)); err != nil {
				return plainError(err)
			}
			return s.wouldDo(out, map[string]any{"path": path}, "would delete %s", cliutil.Printable(path))
		}))
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "check that the znode can be deleted")
	cmd.Aliases = []string{"rm"}
	cmd.Flags().Int32Var(&version, "version", client.AnyVersion, "expected data version; -1 matches any")
	cliutil.AtLeast(cmd.Flags(), "version", int(client.AnyVersion))
	return cmd
}

func newSyncCmd() *cobra.Command {
	s := &Shell{}
	return s.command("sync [PATH]", "Wait until the server has applied all committed writes", "", cobra.MaximumNArgs(1),
		s.onPath(func(ctx context.Context, c *client.Client, path string, _ io.Writer) error { return c.Sync(ctx, path) }))
}

func newACLCmd() *cobra.Command {
	parent := &cobra.Command{
		Use:   "acl",
		Short: "Print or replace a znode's access control list",
	}
	get := &Shell{}
	parent.AddCommand(get.command("get PATH", "Print a znode's ACL", aclHelp, cobra.ExactArgs(1),
		get.onPath(func(ctx context.Context, c *client.Client, path string, out io.Writer) error {
			list, stat, err := c.ACL(ctx, path)
			if err != nil {
				return err
			}
			type entry struct {
				Scheme string `json:"scheme"`
				ID     string `json:"id"`
				Perms  string `json:"perms"`
			}
			entries := lists.Map(list, func(a zk.ACL) entry {
				return entry{a.ID.Scheme, a.ID.ID, wire.PermText(a.Perms)}
			})
			v := struct {
				Path     string  `json:"path"`
				ACL      []entry `json:"acl"`
				Aversion int32   `json:"aversion"`
			}{path, entries, stat.Aversion}
			return get.emitf(out, v, "%s\n", aclLines(list))
		})))
	set := &Shell{}
	var version int32
	setCmd := set.command("set PATH ACL", "Replace a znode's ACL", aclHelp, cobra.ExactArgs(2),
		func(cmd *cobra.Command, args []string) error {
			list, err := ParseACL(args[1])
			if err = cmp.Or(err, checkPath(args[0])); err != nil {
				return err
			}
			return set.with(cmd, func(ctx context.Context, c *client.Client) error {
				if set.dryRun {
					return set.previewSetACL(ctx, c, cmd.OutOrStdout(), args[0], list, version)
				}
				stat, err := c.SetACL(ctx, args[0], list, version)
				if err != nil {
					return err
				}
				return set.wrote(cmd.OutOrStdout(), args[0], stat)
			})
		})
	setCmd.Flags().Int32Var(&version, "version", client.AnyVersion, "expected ACL version; -1 matches any")
	cliutil.AtLeast(setCmd.Flags(), "version", int(client.AnyVersion))
	cliutil.DryRunVar(setCmd.Flags(), &set.dryRun, "check the new ACL, show the present one")
	parent.AddCommand(setCmd, newACLReplaceCmd())
	return parent
}

// aclLines is an ACL with a line for each entry. An identity may have commas, as those of certificates do.
func aclLines(list []zk.ACL) string {
	return lists.Join(list, "\n", func(a zk.ACL) string { return cliutil.Escaped(aclEntryText(a)) })
}

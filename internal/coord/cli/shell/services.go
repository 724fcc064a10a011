package shell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/coord/cli/flags"
	"gopherwood/internal/coord/discovery/catalog"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/lists"
	"gopherwood/zk"
)

// servicesFlags are those of services.
type servicesFlags struct {
	Shell
	names string
	all   bool
}

func newServicesCmd() *cobra.Command {
	f := &servicesFlags{}
	cmd := f.command("services [NAME]", "List registered services, or the instances of one",
		`Reads the records of Apache Curator, Spring Cloud, Dubbo, serversets, nerve, Patroni, Kafka, HBase, Solr and
leader elections, from Gopherwood or ZooKeeper. The names are the same as in DNS.`, cobra.MaximumNArgs(1), f.run)
	cmd.Flags().StringVar(&f.names, "names", catalog.DefaultSubtrees, "subtrees to search, as in serve --names")
	cmd.Flags().BoolVar(&f.all, "all", false, "also list znodes that cannot be parsed, with the reason")
	return cmd
}

func (f *servicesFlags) run(cmd *cobra.Command, args []string) error {
	roots, err := flags.ParseRoots(f.names)
	if err != nil {
		return err
	}
	return f.with(cmd, func(ctx context.Context, c *client.Client) error {
		book := catalog.NewBook(roots)
		for _, r := range roots {
			if err := readInto(ctx, c, book, r.Path); err != nil {
				return err
			}
		}
		if len(args) > 0 {
			return f.one(cmd.OutOrStdout(), book, args[0])
		}
		services := lists.Map(book.Names(), book.Service)
		return f.emit(cmd.OutOrStdout(), services, func(w io.Writer) { f.list(w, services, book.Shadowing()) })
	})
}

// readInto reads a subtree; one that is not there has no services.
func readInto(ctx context.Context, c *client.Client, book *catalog.Book, root string) error {
	paths, err := Walk(ctx, c, root)
	if errors.Is(err, zk.ErrNoNode) {
		return nil
	}
	if err != nil && !IsPartial(err) { // what one may not read has no name
		return err
	}
	for chunk := range slices.Chunk(paths, walkers*walkers) {
		pipe := c.Pipeline()
		answers := make([]*client.Pending[client.Node], len(chunk))
		for i, path := range chunk {
			answers[i] = pipe.Get(ctx, path)
		}
		for i, path := range chunk {
			n, err := answers[i].Wait(ctx)
			switch {
			case err == nil:
				book.Put(path, n.Data)
			case !errors.Is(err, zk.ErrNoNode) && !errors.Is(err, zk.ErrNoAuth):
				return err
			}
		}
	}
	return nil
}

func (f *servicesFlags) list(w io.Writer, services []*catalog.Service, shadowing []string) {
	t := cliutil.NewTable(w, "NAME\tUP\tALL\tAS")
	for _, s := range services {
		if len(s.Instances) > 0 {
			fmt.Fprintf(t, "%s\t%d\t%d\t%s\n", s.Name, s.Up(), len(s.Instances), strings.Join(s.Formats, ", "))
		}
	}
	t.Flush()
	for _, name := range shadowing {
		fmt.Fprintf(w, "%s hides a tag of another service: rename it\n", name)
	}
	for _, s := range services {
		f.problems(w, s)
	}
}

// problems lists name conflicts, and with --all the nodes that can't be read.
func (f *servicesFlags) problems(w io.Writer, s *catalog.Service) {
	for _, p := range s.Problems {
		if p.Conflict {
			fmt.Fprintf(w, "%s is left out: %s\n", cliutil.Printable(p.Path), cliutil.Printable(p.Why))
		} else if f.all {
			fmt.Fprintf(w, "%s can't be read: %s\n", cliutil.Printable(p.Path), cliutil.Printable(p.Why))
		}
	}
}

func (f *servicesFlags) one(w io.Writer, book *catalog.Book, name string) error {
	s := catalog.Select(book, name)
	if s == nil {
		return fmt.Errorf("no service named %s: %w", name, zk.ErrNoNode)
	}
	return f.emit(w, s, func(w io.Writer) {
		t := cliutil.NewTable(w, "ID\tADDRESS\tSTATE\tTAGS")
		for i := range s.Instances {
			in := &s.Instances[i]
			fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", cliutil.Printable(in.ID), in.Endpoint(), in.State, strings.Join(in.Tags, " "))
		}
		t.Flush()
		f.problems(w, s)
	})
}

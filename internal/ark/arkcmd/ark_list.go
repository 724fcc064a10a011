package arkcmd

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/ark/client/unixmode"
	"gopherwood/internal/platform/cliutil"
)

// arkEntry is a file as --json prints it.
type arkEntry struct {
	Name       string `json:"name"`
	Dir        bool   `json:"dir"`
	Bytes      int64  `json:"bytes"`
	Mode       string `json:"mode"`
	Modified   string `json:"modified"`
	ModifiedNs int    `json:"modified_ns"` // within that second
	Type       string `json:"type"`
	UID        uint32 `json:"uid"`
	GID        uint32 `json:"gid"`
	Inode      uint64 `json:"inode"`
	Links      uint32 `json:"links"`
	Target     string `json:"target,omitempty"`
	Device     string `json:"device,omitempty"` // major,minor
}

func entryOf(i fs.FileInfo) arkEntry {
	n := i.Sys().(*ark.Inode)
	e := arkEntry{
		Name: i.Name(), Dir: i.IsDir(), Bytes: i.Size(), Mode: unixmode.String(i.Mode()), Type: unixmode.TypeName(i.Mode()),
		Modified: i.ModTime().UTC().Format(time.RFC3339), ModifiedNs: i.ModTime().Nanosecond(),
		UID: n.UID, GID: n.GID, Inode: n.Number, Links: n.Links, Target: n.Target,
	}
	if i.Mode()&fs.ModeDevice != 0 {
		e.Device = fmt.Sprintf("%d,%d", n.Major, n.Minor)
	}
	return e
}

func (e *arkEntry) shortLine() string {
	if e.Dir {
		return cliutil.Printable(e.Name) + "/"
	}
	return cliutil.Printable(e.Name)
}

func (e *arkEntry) longLine() string {
	size, name := strconv.FormatInt(e.Bytes, 10), e.shortLine()
	if e.Device != "" {
		size = e.Device
	}
	if e.Target != "" {
		name += " -> " + cliutil.Printable(e.Target)
	}
	return strings.Join([]string{e.Mode, size, e.Modified, name}, "\t")
}

func (e *arkEntry) writeDetails(w io.Writer) {
	fmt.Fprintf(w, "name = %s\nmode = %s\nbytes = %d\nmodified = %s\ntype = %s\nowner = %d:%d\nlinks = %d\n",
		cliutil.Printable(e.Name), e.Mode, e.Bytes, e.Modified, e.Type, e.UID, e.GID, e.Links)
	if e.Target != "" {
		fmt.Fprintln(w, "target =", cliutil.Printable(e.Target))
	}
	if e.Device != "" {
		fmt.Fprintln(w, "device =", e.Device)
	}
}

// arkListing has the flags of ls.
type arkListing struct {
	arkShell
	long bool
}

func arkLs() *cobra.Command {
	s := &arkListing{}
	cmd := s.command("ls [PATH]", "List a directory", "With -l, a symbolic link to a directory is followed only if PATH ends with a slash.", cobra.MaximumNArgs(1),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			return s.print(cmd.OutOrStdout(), s.entries(ctx, c, append(args, "/")[0]))
		})
	cmd.Flags().BoolVarP(&s.long, "long", "l", false, "show mode, size, modification time and link target")
	return s.withJSON(cmd)
}

// entries yields what ls prints. Without -l and --json, only Name and Dir may be set.
func (s *arkListing) entries(ctx context.Context, c *ark.Client, name string) iter.Seq2[arkEntry, error] {
	return func(yield func(arkEntry, error) bool) {
		i, err := transfer.Lstat(ctx, c, name)
		if err != nil {
			yield(arkEntry{}, err)
			return
		}
		follow := i.Mode().Type() == fs.ModeSymlink && !s.long
		if !i.IsDir() && !follow {
			yield(entryOf(i), nil)
			return
		}
		o, started := ark.ListOptions{NamesOnly: !s.long && !s.json}, false
		for d, err := range transfer.List(ctx, c, name, o) {
			var e arkEntry
			switch {
			case follow && !started && (transfer.LeadsNowhere(err) || errors.Is(err, syscall.ENOTDIR)):
				e, err = entryOf(i), nil
			case err != nil:
			case o.NamesOnly:
				e = arkEntry{Name: d.Name(), Dir: d.IsDir()}
			default:
				listed, _ := d.Info() // it came with the listing
				e = entryOf(listed)
			}
			if started = true; !yield(e, err) {
				return
			}
		}
	}
}

// print writes entries as they arrive, except with -l, whose column widths depend on all of them.
func (s *arkListing) print(w io.Writer, entries iter.Seq2[arkEntry, error]) error {
	out := bufio.NewWriter(w)
	var err error
	if s.json {
		err = writeJSONArray(out, entries)
	} else {
		err = s.emit(out, nil, func(w io.Writer) error { return s.writeLines(w, entries) })
	}
	return cmp.Or(err, out.Flush())
}

func (s *arkListing) writeLines(w io.Writer, entries iter.Seq2[arkEntry, error]) error {
	t, line := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), (*arkEntry).shortLine
	if s.long {
		w, line = t, (*arkEntry).longLine
	}
	for e, err := range entries {
		if err == nil {
			_, err = fmt.Fprintln(w, line(&e))
		}
		if err != nil {
			return err
		}
	}
	return t.Flush()
}

// writeJSONArray leaves the array open after an error, so that a partial listing does not parse.
func writeJSONArray(w io.Writer, entries iter.Seq2[arkEntry, error]) error {
	before, end := "[", "[]\n"
	for e, err := range entries {
		if err != nil {
			return err
		}
		b, err := cliutil.JSON(e)
		if err == nil {
			_, err = fmt.Fprintf(w, "%s%s", before, b)
		}
		if err != nil {
			return err
		}
		before, end = ",", "]\n"
	}
	_, err := io.WriteString(w, end)
	return err
}

func arkStat() *cobra.Command {
	s, follow := &arkShell{}, false
	cmd := s.command("stat PATH", "Describe a file, directory or link", "", cobra.ExactArgs(1),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			i, err := transfer.Lstat(ctx, c, args[0])
			if err == nil && follow {
				i, err = transfer.Stat(ctx, c, args[0])
			}
			if err != nil {
				return err
			}
			e := entryOf(i)
			return s.show(cmd.OutOrStdout(), e, e.writeDetails)
		})
	cmd.Flags().BoolVarP(&follow, "dereference", "L", false, "describe the target of a symbolic link")
	return s.withJSON(cmd)
}

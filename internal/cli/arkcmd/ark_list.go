package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"strings"
	"syscall"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/transfer"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/cli/cliutil"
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

func (e *arkEntry) writeDetails(w io.Writer) error {
	text := fmt.Sprintf("name = %s\nmode = %s\nbytes = %d\nmodified = %s\ntype = %s\nowner = %d:%d\nlinks = %d\n",
		cliutil.Printable(e.Name), e.Mode, e.Bytes, e.Modified, e.Type, e.UID, e.GID, e.Links)
	if e.Target != "" {
		text += "target = " + cliutil.Printable(e.Target) + "\n"
	}
	if e.Device != "" {
		text += "device = " + e.Device + "\n"
	}
	_, err := io.WriteString(w, text)
	return err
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
			all, err := s.entries(ctx, c, append(args, "/")[0])
			if err != nil {
				return err
			}
			return s.emit(cmd.OutOrStdout(), all, func(w io.Writer) error { return s.write(w, all) })
		})
	cmd.Flags().BoolVarP(&s.long, "long", "l", false, "show mode, size, modification time and link target")
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	return cmd
}

func (s *arkListing) entries(ctx context.Context, c *ark.Client, name string) ([]arkEntry, error) {
	i, err := transfer.Lstat(ctx, c, name)
	if err != nil {
		return nil, err
	}
	itself, follow := []arkEntry{entryOf(i)}, i.Mode().Type() == fs.ModeSymlink && !s.long
	if !i.IsDir() && !follow {
		return itself, nil
	}
	list, err := transfer.ReadDir(ctx, c, name)
	if follow && (transfer.LeadsNowhere(err) || errors.Is(err, syscall.ENOTDIR)) {
		return itself, nil
	}
	all := make([]arkEntry, len(list))
	for n, d := range list {
		i, _ := d.Info() // it came with the listing
		all[n] = entryOf(i)
	}
	return all, err
}

func (s *arkListing) write(w io.Writer, all []arkEntry) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, e := range all {
		if s.long {
			fmt.Fprintln(t, e.longLine())
		} else {
			fmt.Fprintln(t, e.shortLine())
		}
	}
	return t.Flush()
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
			return s.emit(cmd.OutOrStdout(), e, e.writeDetails)
		})
	cmd.Flags().BoolVarP(&follow, "dereference", "L", false, "describe the target of a symbolic link")
	cmd.Flags().BoolVar(&s.json, "json", false, "print JSON")
	return cmd
}

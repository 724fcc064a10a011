package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/ark"
	"gopherwood/internal/ark/client/transfer"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/internal/platform/concurrent"
)

const arkCopyHelp = `

Like cp -a, it preserves modes, modification times, owners (where permitted), holes, user.* attributes, symbolic links,
hard links and special files. It names other attributes and ACLs, and fails. A symbolic link on the command line is
followed. DIR/. copies the contents of DIR.

--delete makes each copied directory equal to its source. It deletes last, and nothing after an error.

Each file appears atomically and replaces one of the same name. A file that fails is named, the copy continues, and the exit code is not 0.
To continue an interrupted copy of a directory, add --resume, and -T if that copy created the destination.`

// arkCopy has the flags of put and get, and runs them and cp.
type arkCopy struct {
	arkShell
	options                           transfer.Options
	followAll, followNone, noProgress bool
}

func arkPut() *cobra.Command {
	s := &arkCopy{arkShell: arkShell{role: wire.RoleWriter}}
	return s.flags(s.command("put FILE... PATH", "Upload local files",
		`PATH is the new name, or a directory for all files; missing directories are created. "-" reads standard
input. A pipe or device on the command line is read too.`+arkCopyHelp, cobra.MinimumNArgs(2),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			return s.run(cmd, func(o transfer.Options) error {
				return transfer.Put(ctx, c, args[:len(args)-1], args[len(args)-1], cmd.InOrStdin(), o)
			})
		}))
}

func arkGet() *cobra.Command {
	s := &arkCopy{}
	cmd := s.flags(s.command("get PATH [FILE]", "Download a file or directory",
		`FILE is the new name, a directory (default: the current one), or a pipe or device to write to. "-" writes to standard output. Files are
synced to disk before they appear, and blocks of zeros become holes.`+arkCopyHelp, cobra.RangeArgs(1, 2),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			return s.run(cmd, func(o transfer.Options) error {
				return transfer.Get(ctx, c, args[0], append(args, ".")[1], cmd.OutOrStdout(), o)
			})
		}))
	cmd.Flags().BoolVar(&s.options.Privileged, "privileged", false, "keep setuid and setgid bits, and create devices")
	return cmd
}

func arkCp() *cobra.Command {
	s := &arkCopy{noProgress: true}
	return s.command("cp FROM TO", "Copy a file within the file system",
		`TO is the new name, or a directory. The copy appears atomically, and keeps holes and user.* attributes.
A symbolic link FROM is followed.`, cobra.ExactArgs(2),
		func(ctx context.Context, cmd *cobra.Command, c *ark.Client, args []string) error {
			return s.run(cmd, func(o transfer.Options) error { return transfer.CopyFile(ctx, c, args[0], args[1], o) })
		})
}

func (s *arkCopy) flags(cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.BoolVarP(&s.options.Recursive, "recursive", "r", false, "copy directories and their contents")
	f.BoolVarP(&s.options.Exact, "no-target-directory", "T", false, "the destination is the copy itself, even if it is an existing directory")
	f.BoolVar(&s.options.Resume, "resume", false, "skip files whose copy has the same size and modification time")
	f.BoolVarP(&s.followAll, "dereference", "L", false, "follow all symbolic links in the source")
	f.BoolVarP(&s.followNone, "no-dereference", "P", false, "copy links, pipes and devices on the command line as they are")
	f.BoolVar(&s.options.Delete, "delete", false,
		"with -r, delete what the copied directories have and the source lacks")
	f.BoolVar(&s.options.AllowEmpty, "allow-empty", false, "let --delete empty the destination if the source is empty")
	cliutil.DryRunVar(f, &s.dryRun, "list what would be copied and deleted")
	f.BoolVar(&s.noProgress, "no-progress", false, "show no progress bar on a terminal")
	return cmd
}

// run calls copyFiles with the options of the flags, and shows its progress and failures on standard error.
func (s *arkCopy) run(cmd *cobra.Command, copyFiles func(transfer.Options) error) error {
	o := s.options
	switch {
	case s.followAll && s.followNone:
		return cliutil.Usagef("-L and -P contradict each other; use one of them")
	case o.Delete && !o.Recursive:
		return cliutil.Usagef("--delete applies to directories; add -r")
	case s.followAll:
		o.Follow = transfer.FollowAll
	case s.followNone:
		o.Follow = transfer.FollowNone
	}
	display := cliutil.NewProgress(cmd.ErrOrStderr(), 0)
	o.Failed = func(err error) { printCopyMessage(display, "", err) }
	o.Warn = func(err error) { printCopyMessage(display, "warning: ", err) }
	if o.DryRun = s.dryRun; o.DryRun {
		return s.emit(cmd.OutOrStdout(), nil, func(w io.Writer) error {
			o.Planned = func(action, name string) { fmt.Fprintln(w, "would", action, cliutil.Printable(name)) }
			return copyOutcome(copyFiles(o))
		})
	}
	if display.Terminal && !s.noProgress {
		o.Progress = &transfer.Progress{}
		defer showCopyProgress(display, o.Progress)()
	}
	return copyOutcome(copyFiles(o))
}

// copyOutcome returns the command's error. A single failure has been printed, and needs no summary.
func copyOutcome(err error) error {
	if e, ok := errors.AsType[*transfer.IncompleteError](err); ok && e.Failures == 1 && !e.Stopped {
		return fmt.Errorf("%w: %w", cliutil.ErrReported, err)
	}
	return err
}

const (
	progressInterval   = 200 * time.Millisecond
	progressBarColumns = 12
)

// printCopyMessage escapes the message, which contains file names.
func printCopyMessage(display *cliutil.Progress, prefix string, err error) {
	text := strings.ReplaceAll(err.Error(), context.DeadlineExceeded.Error(), "timed out")
	display.Print("gopherwood: " + prefix + cliutil.Printable(text) + "\n")
}

// showCopyProgress draws the bar until stop is called.
func showCopyProgress(display *cliutil.Progress, p *transfer.Progress) (stop func()) {
	return concurrent.Start(func(ctx context.Context) {
		for start := time.Now(); concurrent.Sleep(ctx, progressInterval); {
			display.Show(copyProgressLine(p, time.Since(start)))
		}
		display.Clear()
	})
}

// copyProgressLine is empty until something has been copied, and has a bar once the total is known.
func copyProgressLine(p *transfer.Progress, elapsed time.Duration) string {
	bytes, total, files := p.Bytes.Load(), p.TotalBytes.Load(), p.Files.Load()
	if bytes == 0 && files == 0 {
		return ""
	}
	line := bytesOf(bytes)
	if total > 0 && bytes <= total {
		bar := strings.Repeat("=", int(progressBarColumns*bytes/total))
		line = fmt.Sprintf("[%-*s] %3d%%  %s of %s", progressBarColumns, bar, 100*bytes/total, line, bytesOf(total))
	}
	line += fmt.Sprintf("  %s/s", bytesOf(float64(bytes)/elapsed.Seconds()))
	if all := p.TotalFiles.Load(); all > 1 {
		line += fmt.Sprintf("  %d of %d files", files, all)
	}
	return line
}

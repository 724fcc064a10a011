package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
)

// diskUsage is the command du.
type diskUsage struct {
	Shell
	depth, top int
	byBytes    bool
	report     usageReport // its Subtrees are those that may be among the top
}

// subtree is one line of du.
type subtree struct {
	Path     string `json:"path"`
	Nodes    int64  `json:"nodes"`
	Bytes    int64  `json:"bytes"`
	Children int32  `json:"children"`
}

// usageReport is what du prints.
type usageReport struct {
	subtree
	Subtrees []subtree `json:"subtrees"`
	Omitted  int64     `json:"omitted"`
}

func newDuCmd() *cobra.Command {
	u := &diskUsage{Shell: Shell{longRunning: true}}
	cmd := u.command("du [PATH]", "Show which subtrees hold the most znodes and data",
		"Prints the totals of PATH, which defaults to /, and then its largest subtrees. ZNODES includes the subtree's root, BYTES counts "+
			"data only, and CHILDREN counts direct children. An unreadable subtree counts as one znode and is reported at the end (exit code 5).",
		cobra.MaximumNArgs(1), u.onPath(u.run))
	f := cmd.Flags()
	f.IntVarP(&u.depth, "depth", "d", 1, "levels below PATH to report; 0 is all")
	f.IntVarP(&u.top, "top", "n", 20, "number of subtrees to print")
	f.BoolVar(&u.byBytes, "bytes", false, "rank by bytes of data instead of by znodes")
	cliutil.AtLeast(f, "depth", 0)
	cliutil.AtLeast(f, "top", 1)
	return cmd
}

func (u *diskUsage) run(ctx context.Context, c *client.Client, path string, out io.Writer) error {
	u.report.Subtrees = []subtree{} // JSON has a list even if it is empty
	err := WalkReadable(ctx, c, path, client.WalkOptions{Depth: u.depth, Progress: u.progress.Set}, func(e client.Entry) error {
		if s := (subtree{e.Path, e.Nodes, e.Bytes, e.Stat.NumChildren}); e.Depth == 0 {
			u.report.subtree = s
		} else {
			u.report.Subtrees = append(u.report.Subtrees, s)
		}
		if len(u.report.Subtrees)/2 >= u.top {
			u.trim()
		}
		return nil
	})
	u.progress.Clear()
	if err != nil && !IsPartial(err) {
		return err
	}
	u.trim()
	return errors.Join(u.emit(out, u.report, u.report.writeText), Partly(err))
}

// trim sorts the subtrees and keeps the top.
func (u *diskUsage) trim() {
	r := &u.report
	slices.SortFunc(r.Subtrees, u.compare)
	kept := min(len(r.Subtrees), u.top)
	r.Omitted += int64(len(r.Subtrees) - kept)
	r.Subtrees = r.Subtrees[:kept]
}

// compare puts the larger subtree first.
func (u *diskUsage) compare(a, b subtree) int {
	first, second := cmp.Compare(b.Nodes, a.Nodes), cmp.Compare(b.Bytes, a.Bytes)
	if u.byBytes {
		first, second = second, first
	}
	return cmp.Or(first, second, strings.Compare(a.Path, b.Path))
}

func (r *usageReport) writeText(w io.Writer) {
	t := cliutil.NewTable(w, "ZNODES\tBYTES\tCHILDREN\tPATH")
	for _, s := range append([]subtree{r.subtree}, r.Subtrees...) {
		fmt.Fprintf(t, "%d\t%d\t%d\t%s\n", s.Nodes, s.Bytes, s.Children, s.Path)
	}
	if r.Omitted > 0 {
		fmt.Fprintf(t, "and %d more; --top shows them\n", r.Omitted)
	}
	t.Flush()
}

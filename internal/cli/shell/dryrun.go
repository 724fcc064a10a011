package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"gopherwood/client"
	"gopherwood/internal/cli/cliutil"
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

// wouldDo prints the result of a dry run. fields are those of its JSON.
func (s *Shell) wouldDo(out io.Writer, fields map[string]any, format string, args ...any) error {
	fields["dryRun"] = true
	return s.emit(out, fields, func(w io.Writer) error {
		_, err := fmt.Fprintf(w, "%s\n%s\n", fmt.Sprintf(format, args...), cliutil.DryRunNote)
		return err
	})
}

// previewQuotaDelete shows the limits that change names, or all if it is empty.
func (s *Shell) previewQuotaDelete(
	ctx context.Context, c *client.Client, out io.Writer, path string, change QuotaFigures,
) error {
	limits, _, err := FiguresOf(ctx, c, path, QuotaLimits)
	if err != nil {
		return err
	}
	removed, text := map[string]int64{}, []string{}
	for _, flag := range QuotaLimitFlags {
		if _, named := change[flag.Figure]; (named || len(change) == 0) && limits.get(flag.Figure) >= 0 {
			removed[flag.name] = limits[flag.Figure]
			text = append(text, fmt.Sprintf("--%s %d", flag.name, limits[flag.Figure]))
		}
	}
	return s.wouldDo(out, map[string]any{"path": path, "removed": removed},
		"would remove these limits of %s: %s", cliutil.Printable(path), cmp.Or(strings.Join(text, " "), "none"))
}

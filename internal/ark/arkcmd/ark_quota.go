package arkcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"strconv"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"gopherwood/ark"
	"gopherwood/internal/platform/bytesize"
	"gopherwood/internal/platform/cliutil"
)

const arkQuotaHelp = `Without DIR it lists all quotas, and with DIR those that apply to it. --bytes and --files set DIR's limits, and
wait until its usage is counted. Every name below the directory counts as a file, and every regular file with
its length. Beyond a limit, programs get EDQUOT. A directory whose limits are both "none" has no quota.`

func newArkQuotaCmd() *cobra.Command {
	s := &arkShell{}
	var limits ark.Limits
	validate := func(cmd *cobra.Command, args []string) error {
		if limits != (ark.Limits{}) && len(args) == 0 {
			return errors.New("--bytes and --files need a directory")
		}
		return cobra.MaximumNArgs(1)(cmd, args)
	}
	showOrSet := func(ctx context.Context, c *ark.Client, args []string) ([]ark.Quota, error) {
		if len(args) == 0 {
			return c.Quotas().All(ctx)
		}
		if limits != (ark.Limits{}) {
			if _, err := c.Quotas().Set(ctx, args[0], limits); err != nil {
				return nil, err
			}
		}
		return c.Quotas().Of(ctx, args[0])
	}
	cmd := s.adminCommand("quota [DIR]", "Show or set the quotas of directories", arkQuotaHelp, validate,
		s.reporting(showOrSet, writeQuotas))
	cmd.Flags().Var(limitFlag(&limits.Bytes, "size", bytesize.Parse), "bytes",
		`limit for the lengths of the files, such as 500GiB, or "none"`)
	cmd.Flags().Var(limitFlag(&limits.Files, "count", parseCount), "files", `limit for the number of files and directories, or "none"`)
	return cmd
}

func writeQuotas(w io.Writer, all []ark.Quota) {
	if len(all) == 0 {
		fmt.Fprintln(w, "no quotas")
		return
	}
	t := newTable(w, "USED", "MAX-BYTES", "FILES", "MAX-FILES", "STATE", "DIRECTORY")
	for _, q := range all {
		maxBytes, maxFiles, state := "", "", "ok"
		if q.MaxBytes > 0 {
			maxBytes = bytesOf(q.MaxBytes)
		}
		if q.MaxFiles > 0 {
			maxFiles = fmt.Sprint(q.MaxFiles)
		}
		if q.Counting {
			state = "counting"
		} else if q.MaxBytes > 0 && q.Bytes >= q.MaxBytes || q.MaxFiles > 0 && q.Files >= q.MaxFiles {
			state = "full"
		}
		t.row(bytesOf(q.Bytes), maxBytes, q.Files, maxFiles, state, q.Path)
	}
	t.flush()
}

// limitFlag is a limit of a quota. It refuses 0, which could mean nothing as well as no limit.
func limitFlag(limit **int64, kind string, parse func(string) (int64, error)) pflag.Value {
	return cliutil.Func(kind, func(text string) error {
		if text == "none" {
			*limit = new(int64)
			return nil
		}
		n, err := parse(text)
		if err == nil && (n < 1 || n >= math.MaxInt64/2) {
			err = errors.New(`it is out of range; use at least 1, or "none" for no limit`)
		}
		*limit = &n
		return err
	})
}

func parseCount(text string) (int64, error) {
	n, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, errors.New(`use a whole number, or "none"`)
	}
	return n, nil
}

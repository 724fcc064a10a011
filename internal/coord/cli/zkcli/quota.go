package zkcli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/cli/shell"
	"gopherwood/zk"
)

// ZooKeeper's quota commands print most refusals, and exit with 0 nevertheless.

// limitsOf is what the options of setquota ask for: the same letters as those of gopherwood quota.
func limitsOf(a zkArgs) (limits shell.QuotaFigures, refusal string) {
	limits = shell.QuotaFigures{}
	for _, flag := range shell.QuotaLimitFlags {
		if !a.has(flag.Short) {
			continue
		}
		switch n, err := strconv.ParseInt(a.options[flag.Short], 10, 64); {
		case err != nil:
			return nil, "NumberFormatException happens when parsing the option value"
		case n <= 0 && strings.EqualFold(flag.Short, "n"):
			return nil, "the num quota must be greater than zero"
		case n < 0:
			return nil, "the bytes quota must be greater than or equal to zero"
		default:
			limits[flag.Figure] = n
		}
	}
	return limits, ""
}

func (z *zkCli) setQuota(ctx context.Context, a zkArgs) error {
	path := a.word(0)
	limits, refusal := limitsOf(a)
	if strings.HasPrefix(path, admission.QuotaRoot) {
		refusal = "cannot set a quota under the path: " + admission.QuotaRoot
	}
	switch {
	case len(a.options) == 0:
		return failf("%sMissingOptionException: Missing required option: [-n num soft quota, -b bytes soft quota, -N num hard quota, -B bytes hard quota]", parser)
	case refusal != "":
		fmt.Fprintln(z.errs, refusal)
		return nil
	}
	if err := (&shell.Shell{Server: z.server}).CheckQuotaPath(path); err != nil {
		return err
	}
	err := shell.SetQuota(ctx, z.c, io.Discard, path, limits)
	switch nested, isNested := errors.AsType[*shell.NestedQuotaError](err); {
	case isNested && len(nested.Other) < len(path):
		return failf("%s has a parent %s which has a quota", path, nested.Other)
	case isNested:
		return failf("%s has a child %s which has a quota", path, nested.Other)
	case errors.Is(err, zk.ErrNoNode):
		return failf("%s does not exist.", path)
	case err != nil:
		return err
	}
	return z.warnOfUse(ctx, path)
}

// warnOfUse says which limits a subtree exceeds already.
func (z *zkCli) warnOfUse(ctx context.Context, path string) error {
	limits, used, err := z.quotaOf(ctx, path)
	for i, soft := range shell.QuotaLimitFlags[:2] {
		exceeds := func(figure string) bool { n, set := limits[figure]; return set && n >= 0 && n < used[soft.Figure] }
		if exceeds(soft.Figure) || exceeds(shell.QuotaLimitFlags[2+i].Figure) {
			fmt.Fprintf(z.out, "[Warning]: the %s quota you create is less than the existing %[1]s:%d\n", soft.Figure, used[soft.Figure])
		}
	}
	return err
}

func (z *zkCli) quotaOf(ctx context.Context, path string) (limits, used shell.QuotaFigures, err error) {
	if limits, _, err = shell.FiguresOf(ctx, z.c, path, shell.QuotaLimits); err == nil {
		used, _, err = shell.FiguresOf(ctx, z.c, path, shell.QuotaStats)
	}
	return limits, used, err
}

func (z *zkCli) delQuota(ctx context.Context, a zkArgs) (err error) {
	lifted := shell.QuotaFigures{}
	for _, flag := range shell.QuotaLimitFlags {
		if a.has(flag.Short) {
			lifted[flag.Figure] = -1
		}
	}
	if len(lifted) == 0 {
		err = shell.DeleteQuota(ctx, z.c, a.word(0))
	} else {
		_, err = shell.ChangeQuota(ctx, z.c, a.word(0), lifted)
	}
	if errors.Is(err, zk.ErrNoNode) {
		fmt.Fprintln(z.out, "Quota does not exist for "+a.word(0))
		return nil
	}
	return err
}

func (z *zkCli) listQuota(ctx context.Context, a zkArgs) error {
	path := a.word(0)
	fmt.Fprintln(z.errs, "absolute path is "+shell.QuotaNode(path)+"/"+shell.QuotaLimits)
	limits, used, err := z.quotaOf(ctx, path)
	switch {
	case errors.Is(err, zk.ErrNoNode):
		fmt.Fprintln(z.errs, "quota for "+path+" does not exist.")
	case err != nil:
		return err
	default:
		shell.KeepZooKeeperFigures(limits) // scripts parse this line
		fmt.Fprintf(z.out, "Output quota for %s %s\nOutput stat for %s %s\n", path, limits, path, used)
	}
	return nil
}

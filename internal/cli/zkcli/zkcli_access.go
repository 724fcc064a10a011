package zkcli

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"gopherwood/client"
	"gopherwood/internal/cli/cliutil"
	"gopherwood/internal/cli/shell"
	"gopherwood/zk"
)

func (z *zkCli) addAuth(ctx context.Context, a zkArgs) error {
	auth := client.Auth{Scheme: a.word(0), Auth: []byte(a.word(1))}
	if err := z.c.AddAuth(ctx, auth); err != nil {
		return err
	}
	z.auth = append(z.auth, auth)
	return nil
}

func (z *zkCli) whoAmI(ctx context.Context, _ zkArgs) error {
	ids, err := z.c.WhoAmI(ctx)
	if err != nil {
		return err
	}
	fmt.Fprintln(z.out, "Auth scheme: User")
	for _, id := range ids {
		fmt.Fprintln(z.out, id.Scheme+": "+id.ID)
	}
	return nil
}

func (z *zkCli) getACL(ctx context.Context, a zkArgs) error {
	list, stat, err := z.c.ACL(ctx, a.word(0))
	if err != nil {
		return err
	}
	for _, e := range list {
		fmt.Fprintf(z.out, "'%s,'%s\n: %s\n", e.ID.Scheme, e.ID.ID, shell.PermText(e.Perms)) // as Java prints an Id
	}
	return z.statIf(a, stat)
}

func (z *zkCli) setACL(ctx context.Context, a zkArgs) error {
	list, err := shell.ParseACL(a.word(1))
	if err != nil {
		return err
	}
	version, err := a.version()
	if err != nil {
		return err
	}
	if !a.has("R") {
		stat, err := z.c.SetACL(ctx, a.word(0), list, version)
		if err != nil {
			return err
		}
		return z.statIf(a, stat)
	}
	paths, failed := shell.Walk(ctx, z.c, a.word(0))
	for _, p := range paths {
		if _, err := z.c.SetACL(ctx, p, list, version); err != nil && !errors.Is(err, zk.ErrNoNode) {
			failed = errors.Join(failed, err)
		}
	}
	return failed
}

func (z *zkCli) addWatch(ctx context.Context, a zkArgs) error {
	modes := map[string]zk.AddWatchMode{"": zk.AddWatchPersistentRecursive, "PERSISTENT": zk.AddWatchPersistent, "PERSISTENT_RECURSIVE": zk.AddWatchPersistentRecursive}
	mode, ok := modes[a.options["m"]]
	if !ok {
		return cliutil.Usagef("-m %s: give PERSISTENT or PERSISTENT_RECURSIVE", a.options["m"])
	}
	w, err := z.c.AddWatch(ctx, a.word(0), mode)
	if err == nil {
		z.watch(w)
	}
	return err
}

func (z *zkCli) removeWatches(ctx context.Context, a zkArgs) error {
	kind := zk.WatcherAny
	for option, k := range map[string]zk.WatcherType{"c": zk.WatcherChildren, "d": zk.WatcherData, "p": zk.WatcherPersistent, "r": zk.WatcherPersistentRecursive} {
		if a.has(option) {
			kind = k
		}
	}
	return z.c.RemoveWatches(ctx, a.word(0), kind)
}

// quotaChange is what the options of setquota and delquota ask for: the same letters as those of gopherwood quota.
func (a zkArgs) quotaChange(remove bool) (shell.QuotaFigures, error) {
	change := shell.QuotaFigures{}
	for _, flag := range shell.QuotaLimitFlags {
		if !a.has(flag.Short) {
			continue
		}
		n := int64(-1)
		if !remove {
			var err error
			if n, err = strconv.ParseInt(a.options[flag.Short], 10, 64); err != nil {
				return nil, cliutil.Usagef("-%s %s: a limit is a number", flag.Short, a.options[flag.Short])
			}
		}
		change[flag.Figure] = n
	}
	return change, nil
}

func (z *zkCli) setQuota(ctx context.Context, a zkArgs) error {
	change, err := a.quotaChange(false)
	if err == nil && len(change) == 0 {
		err = cliutil.Usagef("usage: setquota %s", zkCommands["setquota"].usage)
	}
	if err == nil {
		err = (&shell.Shell{Server: z.server}).CheckQuotaPath(a.word(0))
	}
	if err != nil {
		return err
	}
	return shell.SetQuota(ctx, z.c, z.errs, a.word(0), change)
}

func (z *zkCli) delQuota(ctx context.Context, a zkArgs) error {
	change, err := a.quotaChange(true)
	if err != nil {
		return err
	}
	if len(change) == 0 {
		return shell.DeleteQuota(ctx, z.c, a.word(0))
	}
	_, err = shell.ChangeQuota(ctx, z.c, a.word(0), change)
	return err
}

func (z *zkCli) listQuota(ctx context.Context, a zkArgs) error {
	path := a.word(0)
	fmt.Fprintln(z.errs, "absolute path is "+shell.QuotaNode(path)+"/"+shell.QuotaLimits)
	limits, _, err := shell.FiguresOf(ctx, z.c, path, shell.QuotaLimits)
	if err != nil {
		return err
	}
	used, _, err := shell.FiguresOf(ctx, z.c, path, shell.QuotaStats)
	if err != nil && !errors.Is(err, zk.ErrNoNode) {
		return err
	}
	fmt.Fprintf(z.out, "Output quota for %s %s\nOutput stat for %s %s\n", path, limits, path, used)
	return nil
}

package shell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"gopherwood/client"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/zk"
)

// A quota on /a/b is two nodes, as ZooKeeper's shell makes them (Quotas):
//
//	/zookeeper/quota/a/b/zookeeper_limits    what the client allows
//	/zookeeper/quota/a/b/zookeeper_stats     what the server counts
const (
	quotaRoot   = "/zookeeper/quota"
	QuotaLimits = "zookeeper_limits"
	QuotaStats  = "zookeeper_stats"
)

// The names of the figures in both nodes (StatsTrack).
const (
	softCount = "count"
	softBytes = "bytes"
	hardCount = "countHardLimit"
	hardBytes = "byteHardLimit"

	// ZooKeeper keeps these, and ignores them.
	requestRate = "requestsPerSecond"
	byteRate    = "bytesPerSecond"
	watches     = "watches"
	ephemerals  = "ephemerals"
)

// QuotaFigures is the text of one of a quota's nodes. A name that is not in it is -1: no limit.
type QuotaFigures map[string]int64

func (f QuotaFigures) get(name string) int64 {
	if n, ok := f[name]; ok {
		return n
	}
	return -1
}

// readQuota reads "count=3,bytes=-1=;byteHardLimit=-1;countHardLimit=7"; unknown names are kept.
func readQuota(text string) (QuotaFigures, error) {
	f := QuotaFigures{}
	for pair := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == ';' }) {
		name, value, _ := strings.Cut(pair, "=")
		value, _, _ = strings.Cut(value, "=")
		value = cmp.Or(value, "-1")
		n, err := strconv.ParseInt(value, 10, 64)
		if err != nil {
			return nil, fmt.Errorf("%q is not a quota as ZooKeeper writes it", text)
		}
		f[name] = n
	}
	return f, nil
}

// String is the text in the order that ZooKeeper's older clients need, with the "=" behind the second figure that makes
// them pass over those that they don't know.
func (f QuotaFigures) String() string {
	s := fmt.Sprintf("%s=%d,%s=%d", softCount, f.get(softCount), softBytes, f.get(softBytes))
	separator := "=;"
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if name != softCount && name != softBytes {
			s += fmt.Sprintf("%s%s=%d", separator, name, f[name])
			separator = ";"
		}
	}
	return s
}

// quotaFlags are the limits that a command names.
var quotaFlags = [...]struct {
	name, Short, Figure string
	least               int64
	what, more          string
}{
	{"nodes", "n", softCount, 1, "soft limit on znodes", ", including PATH itself; exceeding it logs a warning"},
	{"bytes", "b", softBytes, 0, "soft limit on bytes", " of data"},
	{"hard-nodes", "N", hardCount, 1, "hard limit on znodes", "; writes beyond it fail"},
	{"hard-bytes", "B", hardBytes, 0, "hard limit on bytes", " of data"},
	{"request-rate", "", requestRate, 1, "limit on requests per second", ", on each server; further ones wait"},
	{"byte-rate", "", byteRate, 1, "limit on bytes per second", " of requests and replies, on each server"},
	{"watches", "", watches, 0, "limit on watches", ", on each server; further ones fail"},
	{"ephemerals", "", ephemerals, 0, "limit on ephemeral znodes", ", in the ensemble; further ones fail"},
}

// QuotaLimitFlags are those that ZooKeeper's shell has too.
var QuotaLimitFlags = quotaFlags[:4]

func newQuotaCmd() *cobra.Command {
	parent := &cobra.Command{
		Use:   "quota",
		Short: "Limit the size of a subtree, and the load on it",
		Long: `Limit the znodes and bytes of a subtree, its requests and bytes per second, its watches and its ephemeral
znodes.

These are ZooKeeper's quotas: setquota, listquota and delquota in zkCli.sh operate on the same ones. Only Gopherwood
applies the limits on rates, watches and ephemeral znodes.`,
	}
	parent.AddCommand(newQuotaListCmd(), newQuotaSetCmd(), newQuotaDeleteCmd())
	return parent
}

// QuotaNode is where the quota of a path is.
func QuotaNode(path string) string {
	if path == zk.Root {
		return quotaRoot
	}
	return quotaRoot + path
}

// FiguresOf reads one of a quota's nodes.
func FiguresOf(ctx context.Context, c *client.Client, path, name string) (QuotaFigures, int32, error) {
	data, stat, err := c.Get(ctx, zk.Join(QuotaNode(path), name))
	if errors.Is(err, zk.ErrNoNode) {
		return nil, 0, fmt.Errorf("%s has no quota: %w", path, zk.ErrNoNode)
	}
	if err != nil {
		return nil, 0, err
	}
	f, err := readQuota(string(data))
	return f, stat.Version, err
}

// quota is one as --json prints it; -1 is no limit.
type quota struct {
	Path      string `json:"path"`
	Nodes     int64  `json:"nodes"`
	Bytes     int64  `json:"bytes"`
	SoftNodes int64  `json:"softNodes"`
	HardNodes int64  `json:"hardNodes"`
	SoftBytes int64  `json:"softBytes"`
	HardBytes int64  `json:"hardBytes"`

	Usage map[string]int64 `json:"usageLimits,omitempty"` // by the names of their flags
}

func newQuotaListCmd() *cobra.Command {
	s := &Shell{}
	return s.command("list [PATH]", "List quotas and their usage",
		"Without PATH, all quotas are listed.", cobra.MaximumNArgs(1),
		func(cmd *cobra.Command, args []string) error {
			if err := s.noChroot(); err != nil {
				return err
			}
			if err := checkPath(append(args, zk.Root)[0]); err != nil {
				return err
			}
			return s.with(cmd, func(ctx context.Context, c *client.Client) error {
				paths, failed := args, error(nil)
				if len(args) == 0 {
					paths, failed = quotaPaths(ctx, c)
					failed = Partly(failed)
				}
				all := []quota{}
				for _, path := range paths {
					q, err := readQuotaOf(ctx, c, cmd.ErrOrStderr(), path)
					if err != nil { // the others are listed all the same
						failed = errors.Join(failed, err)
						continue
					}
					all = append(all, q)
				}
				if failed != nil && len(all) == 0 {
					return failed
				}
				return errors.Join(s.emit(cmd.OutOrStdout(), all, func(w io.Writer) { writeQuotas(w, all) }), failed)
			})
		})
}

func readQuotaOf(ctx context.Context, c *client.Client, errs io.Writer, path string) (quota, error) {
	limits, _, err := FiguresOf(ctx, c, path, QuotaLimits)
	if err != nil {
		return quota{}, err
	}
	used, _, err := FiguresOf(ctx, c, path, QuotaStats)
	if err != nil && !errors.Is(err, zk.ErrNoNode) { // a client may have made the limits alone
		return quota{}, err
	}
	warnUnenforced(ctx, c, errs, path, limits)
	usage := map[string]int64{}
	for _, flag := range quotaFlags[len(QuotaLimitFlags):] {
		if n := limits.get(flag.Figure); n >= 0 {
			usage[flag.name] = n
		}
	}
	return quota{
		Usage: usage,
		Path:  path, Nodes: used.get(softCount), Bytes: used.get(softBytes),
		SoftNodes: limits.get(softCount), HardNodes: limits.get(hardCount), SoftBytes: limits.get(softBytes), HardBytes: limits.get(hardBytes),
	}, nil
}

// noChroot refuses a chroot: the quotas of all paths are outside of it.
func (s *Shell) noChroot() error {
	if _, chroot, err := client.ParseServers(s.Server); err == nil && chroot != "" {
		return cliutil.Usagef("quotas are stored outside the chroot %s; remove it from --server and prefix the path with it", chroot)
	}
	return nil
}

// quotaPaths are the nodes that have a quota.
func quotaPaths(ctx context.Context, c *client.Client) ([]string, error) {
	all, err := Walk(ctx, c, quotaRoot)
	if errors.Is(err, zk.ErrNoNode) { // nobody has ever set one
		return nil, nil
	}
	var paths []string
	for _, p := range all {
		if on, ok := strings.CutSuffix(p, "/"+QuotaLimits); ok {
			paths = append(paths, strings.TrimPrefix(on, quotaRoot))
		}
	}
	return paths, err
}

func writeQuotas(w io.Writer, all []quota) {
	t := cliutil.NewTable(w, "NODES\tSOFT\tHARD\tBYTES\tSOFT\tHARD\tPATH")
	limit := func(n int64) string {
		if n < 0 {
			return "-"
		}
		return strconv.FormatInt(n, 10)
	}
	for _, q := range all {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", limit(q.Nodes), limit(q.SoftNodes), limit(q.HardNodes), limit(q.Bytes), limit(q.SoftBytes), limit(q.HardBytes), q.Path)
	}
	header := "\nREQUESTS/S\tBYTES/S\tWATCHES\tEPHEMERALS\tPATH\n"
	for _, q := range all {
		if u := QuotaFigures(q.Usage); len(u) > 0 {
			fmt.Fprintf(t, "%s%s\t%s\t%s\t%s\t%s\n", header, limit(u.get("request-rate")), limit(u.get("byte-rate")),
				limit(u.get("watches")), limit(u.get("ephemerals")), q.Path)
			header = ""
		}
	}
	t.Flush()
}

func newQuotaSetCmd() *cobra.Command {
	s := &Shell{}
	var limits [len(quotaFlags)]int64
	cmd := s.command("set PATH", "Set a quota on a subtree",
		`Limits that are not given stay unchanged. Quotas cannot be nested. Setting a hard limit makes the servers enforce
both hard limits of the quota, unless they have enforceQuota=false. The limits on rates, watches and ephemeral znodes
always apply. A request beyond the last two fails with SYSTEMERROR.`, cobra.ExactArgs(1),
		func(cmd *cobra.Command, args []string) error {
			if err := s.CheckQuotaPath(args[0]); err != nil {
				return err
			}
			change := QuotaFigures{}
			for i, flag := range quotaFlags {
				if !cmd.Flags().Changed(flag.name) {
					continue
				}
				if limits[i] < flag.least {
					return cliutil.Usagef("--%s %d: must be at least %d; gopherwood quota delete removes a limit",
						flag.name, limits[i], flag.least)
				}
				change[flag.Figure] = limits[i]
			}
			if len(change) == 0 {
				return cliutil.Usagef("name a limit: --nodes, --bytes, --hard-nodes or --hard-bytes; " +
					"or --request-rate, --byte-rate, --watches or --ephemerals")
			}
			return s.with(cmd, func(ctx context.Context, c *client.Client) error {
				return SetQuota(ctx, c, cmd.ErrOrStderr(), args[0], change)
			})
		})
	for i, flag := range quotaFlags {
		if strings.Contains(flag.name, "byte") { // the command checks the range
			size := cliutil.Size{Bytes: &limits[i], Min: math.MinInt64, Max: math.MaxInt64}
			cmd.Flags().VarP(size, flag.name, flag.Short, flag.what+flag.more)
		} else {
			cmd.Flags().Int64VarP(&limits[i], flag.name, flag.Short, 0, flag.what+flag.more)
		}
	}
	return cmd
}

// CheckQuotaPath refuses what can have no quota.
func (s *Shell) CheckQuotaPath(path string) error {
	if err := s.noChroot(); err != nil {
		return err
	}
	if err := checkPath(path); err != nil {
		return err
	}
	if isReserved(path) {
		return cliutil.Usagef("%s can't have a quota; name another node", path)
	}
	return nil
}

// SetQuota sets or changes the quota of an existing znode. It refuses one above or below another quota.
func SetQuota(ctx context.Context, c *client.Client, errs io.Writer, path string, change QuotaFigures) error {
	paths, err := quotaPaths(ctx, c)
	if err != nil && !errors.Is(err, zk.ErrNoAuth) {
		return err
	}
	if !slices.Contains(paths, path) { // under a rate, this would wait behind the subtree's clients
		if _, err := statOf(ctx, c, "quota", path); err != nil {
			return err
		}
	}
	for _, other := range paths {
		if strings.HasPrefix(path, other+"/") || strings.HasPrefix(other, path+"/") {
			return &NestedQuotaError{path, other}
		}
	}
	limits, err := ChangeQuota(ctx, c, path, change)
	if errors.Is(err, zk.ErrNoNode) {
		limits, err = createQuota(ctx, c, path, change)
	}
	if err != nil {
		return err
	}
	if used, _, err := FiguresOf(ctx, c, path, QuotaStats); err == nil {
		warnOfQuota(errs, path, limits, used)
	}
	warnUnenforced(ctx, c, errs, path, limits)
	return nil
}

// NestedQuotaError is a quota that would lie above or below another.
type NestedQuotaError struct{ Path, Other string }

// Error implements error.
func (e *NestedQuotaError) Error() string {
	return fmt.Sprintf("%s can't have a quota, because %s has one; delete that first", e.Path, e.Other)
}

// warnOfQuota says which limits are exceeded from the beginning.
func warnOfQuota(errs io.Writer, path string, limits, used QuotaFigures) {
	for _, l := range QuotaLimitFlags {
		figure, unit := softCount, "nodes"
		if strings.HasPrefix(l.Figure, "byte") {
			figure, unit = softBytes, "bytes"
		}
		if n := limits.get(l.Figure); n >= 0 && used.get(figure) > n {
			fmt.Fprintf(errs, "gopherwood: %s has %d %s already, more than its limit of %d (--%s)\n", path, used.get(figure), unit, n, l.name)
		}
	}
}

func newQuotaDeleteCmd() *cobra.Command {
	s := &Shell{}
	var which [len(quotaFlags)]bool
	cmd := s.command("delete PATH", "Remove the given limits, or the whole quota", "", cobra.ExactArgs(1),
		func(cmd *cobra.Command, args []string) error {
			if err := s.CheckQuotaPath(args[0]); err != nil {
				return err
			}
			change := QuotaFigures{}
			for i, flag := range quotaFlags {
				if which[i] {
					change[flag.Figure] = -1
				}
			}
			return s.with(cmd, func(ctx context.Context, c *client.Client) error {
				if s.dryRun {
					return s.previewQuotaDelete(ctx, c, cmd.OutOrStdout(), args[0], change)
				}
				if len(change) > 0 {
					_, err := ChangeQuota(ctx, c, args[0], change)
					return err
				}
				return DeleteQuota(ctx, c, args[0])
			})
		})
	for i, flag := range quotaFlags {
		cmd.Flags().BoolVarP(&which[i], flag.name, flag.Short, false, "remove the "+flag.what)
	}
	cliutil.DryRunVar(cmd.Flags(), &s.dryRun, "show the limits that would be removed")
	return cmd
}

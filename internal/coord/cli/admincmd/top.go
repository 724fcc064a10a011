package admincmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"gopherwood/internal/cluster/clustercmd"
	"gopherwood/internal/coord/server/metrics"
	"gopherwood/internal/platform/cliutil"
	"gopherwood/replica/admin"
)

const topHelp = `It covers about the last 90 seconds, and the whole ensemble. Unless --by is given, rows are ranked by
their share of the requests or of the bytes, whichever is larger. Bytes are those of requests (in), and of the replies
to reads (out).

A request counts toward every prefix of its path, so the shares of prefixes add up to more than 100%. Paths that you
could not list are left out, or end in "*". Users are shown to those who could take a backup.`

// topFlags is what top was told.
type topFlags struct {
	clustercmd.Client
	url, by   string
	n         int
	perServer bool
}

// NewTopCommand returns the command top.
func NewTopCommand() *cobra.Command {
	var f topFlags
	cmd := f.Command("top", "Show the busiest clients, users, path prefixes and operations", topHelp, cobra.NoArgs, f.run)
	fs := cmd.Flags()
	fs.StringVar(&f.url, "command-url", "/commands", "URL path of the admin commands (admin.commandURL)")
	fs.IntVarP(&f.n, "number", "n", 10, "rows per list")
	cliutil.AtLeast(fs, "number", 1)
	fs.StringVar(&f.by, "by", "", "rank by requests, bytes, bytes-in or bytes-out")
	fs.BoolVar(&f.perServer, "per-server", false, "show each server in --admin by itself; the default with --json")
	return cmd
}

// topAnswer is what a server says, or their sum.
type topAnswer struct {
	metrics.Top
	Command string  `json:"command"`
	Error   *string `json:"error"`
	from    string
}

func (f *topFlags) run(ctx context.Context, cmd *cobra.Command, _ []string) error {
	if metrics.Orders[f.by] == nil || f.n > metrics.MaxTalkers {
		return cliutil.Usagef("--by takes requests, bytes, bytes-in or bytes-out, and -n at most %d", metrics.MaxTalkers)
	}
	perServer := f.perServer || f.JSON() && !cmd.Flags().Changed("per-server")
	asked, unreached := f.Clients()
	if unreached == nil && !perServer {
		if all, missed := members(ctx, &f.Client); len(all) > 0 {
			asked, unreached = all, missed
		}
	}
	query := url.Values{"n": {strconv.Itoa(f.n)}}
	if len(asked) > 1 || f.by != "" {
		query.Set("n", strconv.Itoa(metrics.MaxTalkers))
	}
	answers, failed := clustercmd.AskAll(asked, func(m *admin.Client, a *topAnswer) error {
		a.from = m.Addr
		if err := ask(ctx, m, http.MethodGet, f.url+"/top", query, a); err != nil || a.Error == nil {
			return err
		}
		return errors.New(*a.Error)
	})
	if len(answers) > 1 && !perServer {
		for _, a := range answers[1:] {
			answers[0].Add(&a.Top)
		}
		answers[0].from, answers = fmt.Sprintf("%d servers", len(answers)), answers[:1]
	}
	for _, a := range answers {
		a.Rank(f.by, f.n)
		if err := cliutil.EmitText(cmd.OutOrStdout(), f.JSON(), a, a.write); err != nil {
			return err
		}
	}
	return errors.Join(unreached, failed)
}

func (a *topAnswer) write(out io.Writer) {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s: %.1f requests/s\n", a.from, a.RequestsPerSecond)
	for i, list := range a.Lists() {
		title := [...]string{"client", "user", "path prefix", "operation", "together"}[i]
		fmt.Fprintf(w, "\n%s\trequests/s\twrites/s\tKiB/s\tin\tout\tshare\tof bytes\n", title)
		for _, t := range *list {
			fmt.Fprintf(w, "%s\t%.1f\t%.1f\t%.1f\t%.1f\t%.1f\t%.0f %%\t%.0f %%\n",
				cliutil.Escaped(t.String()), t.Requests, t.Writes,
				t.Bytes/1024, max(0, t.Bytes-t.BytesOut)/1024, t.BytesOut/1024, 100*t.Share, 100*t.ByteShare)
		}
	}
	fmt.Fprintln(w)
	w.Flush()
}

package shell

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"gopherwood/internal/platform/cliutil"
)

// maxTopBytes bounds what a server may answer.
const maxTopBytes = 4 << 20

// topFlags is what top was told.
type topFlags struct {
	admin   []string
	auth    string
	url     string
	n       int
	json    bool
	timeout time.Duration
	tls     cliutil.ClientTLS
}

func newTopCmd() *cobra.Command {
	var f topFlags
	cmd := &cobra.Command{
		Use:   "top",
		Short: "Show the busiest clients, path prefixes and operations",
		Long: `Show the busiest clients, path prefixes, operations and their combinations, in requests per second over
about the last 90 seconds.

Each server reports only its own clients, so list the admin ports of all servers. A request counts toward
every prefix of its path, so the shares of prefixes add up to more than 100%. Paths that you could not list are
left out, or end in "*".

Exit codes: 0 success, 1 other failure, 2 usage error, 8 cannot connect.`,
		Args: cliutil.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), cmd.OutOrStdout()) },
	}
	admin := cmp.Or(os.Getenv(cliutil.AdminVariable), cliutil.DefaultAdmin)
	fs := cmd.Flags()
	fs.StringSliceVar(&f.admin, "admin", strings.Split(admin, ","), "admin addresses, as host:port,host:port or https://host:port; overrides "+cliutil.AdminVariable)
	fs.StringVar(&f.auth, "auth", "", "credentials, as scheme:credentials (digest:user:password); overrides "+
		cliutil.AuthVariable)
	fs.StringVar(&f.url, "command-url", "/commands", "URL path of the admin commands (admin.commandURL)")
	fs.IntVarP(&f.n, "number", "n", 10, "rows per list")
	fs.BoolVar(&f.json, "json", false, "print JSON, one line for each server")
	cliutil.DurationVar(fs, &f.timeout, "timeout", cliutil.DefaultTimeout, "request timeout")
	f.tls.Flags(fs)
	return cmd
}

// topAnswer is what a server says.
type topAnswer struct {
	Rate         float64   `json:"requests_per_second"`
	Clients      []topLine `json:"clients"`
	Prefixes     []topLine `json:"path_prefixes"`
	Operations   []topLine `json:"operations"`
	Combinations []topLine `json:"combinations"`
	Error        string    `json:"error"`
}

type topLine struct {
	Client    string  `json:"client"`
	Operation string  `json:"operation"`
	Path      string  `json:"path"`
	Rate      float64 `json:"requests_per_second"`
	Writes    float64 `json:"writes_per_second"`
	Bytes     float64 `json:"bytes_per_second"`
	Share     float64 `json:"share"`
}

func (l *topLine) name() string {
	return strings.Join(strings.Fields(l.Client+" "+l.Operation+" "+l.Path), " ")
}

func (f *topFlags) run(ctx context.Context, out io.Writer) error {
	if f.n < 1 {
		return cliutil.Usagef("--number %d is out of range; use 1 or more", f.n)
	}
	admins, err := cliutil.AdminList(f.admin)
	if err == nil {
		err = cliutil.CheckTimeout(f.timeout)
	}
	if err != nil {
		return err
	}
	config, err := f.tls.Config()
	if err != nil {
		return err
	}
	authorization, err := cliutil.AdminAuthorization(f.auth)
	if err != nil {
		return err
	}
	urls := cliutil.AdminURLs(admins, &f.tls, config, authorization)
	client := cliutil.AdminClient(config)
	defer client.CloseIdleConnections()
	ctx, cancel := context.WithTimeout(ctx, f.timeout)
	defer cancel()
	type reply struct {
		text   []byte
		answer *topAnswer
		err    error
	}
	replies := make([]chan reply, len(admins)) // all are asked at once: a dead one takes no time from the others
	for i := range admins {
		replies[i] = make(chan reply, 1)
		go func() {
			text, answer, err := f.ask(ctx, client, urls[i], authorization)
			replies[i] <- reply{text, answer, err}
		}()
	}
	var failed error
	for i, admin := range admins {
		switch r := <-replies[i]; {
		case r.err != nil:
			failed = errors.Join(failed, fmt.Errorf("%s: %w", admin, r.err))
		case f.json:
			if _, err := out.Write(append(r.text, '\n')); err != nil {
				return err
			}
		default:
			if err := r.answer.writeText(out, admin); err != nil {
				return err
			}
		}
	}
	return failed
}

// ask gets one server's answer, also as compact JSON.
func (f *topFlags) ask(ctx context.Context, client *http.Client, admin, authorization string,
) ([]byte, *topAnswer, error) {
	u, err := url.Parse(admin)
	if err != nil || u.Host == "" {
		return nil, nil, cliutil.Usagef("--admin %q is not host:port", admin)
	}
	u.Path, u.RawQuery = f.url+"/top", "n="+strconv.Itoa(f.n)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, nil, cliutil.UsageError{Err: err}
	}
	req.Header.Set("Authorization", authorization)
	resp, err := client.Do(req)
	if err != nil {
		return nil, nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxTopBytes))
	if err != nil {
		return nil, nil, err
	}
	var answer topAnswer
	if json.Unmarshal(b, &answer) != nil {
		return nil, nil, fmt.Errorf("this is not the admin port of a Gopherwood server: status %s", resp.Status)
	}
	if answer.Error != "" {
		return nil, nil, errors.New(answer.Error)
	}
	text, err := json.Marshal(json.RawMessage(b))
	return text, &answer, err
}

func (a *topAnswer) writeText(out io.Writer, admin string) error {
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s: %.1f requests/s\n", admin, a.Rate)
	for _, list := range []struct {
		title string
		lines []topLine
	}{{"client", a.Clients}, {"path prefix", a.Prefixes}, {"operation", a.Operations}, {"together", a.Combinations}} {
		fmt.Fprintf(w, "\n%s\trequests/s\twrites/s\tKiB/s\tshare\n", list.title)
		for _, l := range list.lines {
			fmt.Fprintf(w, "%s\t%.1f\t%.1f\t%.1f\t%.0f %%\n", cliutil.Escaped(l.name()), l.Rate, l.Writes, l.Bytes/1024, 100*l.Share)
		}
	}
	fmt.Fprintln(w)
	return w.Flush()
}

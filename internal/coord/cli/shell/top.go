package shell

import (
	"bytes"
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
	"sync"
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
		Long: `Show the busiest clients, path prefixes, operations and their combinations over about the last 90 seconds.
They are ranked by their share of the requests or of the bytes, whichever is larger. Bytes are those of
requests, and of the replies to reads.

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
	cliutil.AtLeast(fs, "number", 1)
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
	ByteShare float64 `json:"byte_share"`
}

func (l *topLine) name() string {
	return strings.Join(strings.Fields(l.Client+" "+l.Operation+" "+l.Path), " ")
}

func (f *topFlags) run(ctx context.Context, out io.Writer) error {
	admins, err := cliutil.AdminList(f.admin)
	if err = cmp.Or(err, cliutil.CheckTimeout(f.timeout)); err != nil {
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
	replies := make([]func() ([]byte, error), len(admins))
	for i, admin := range admins { // all are asked at once: a dead one takes no time from the others
		replies[i] = sync.OnceValues(func() ([]byte, error) { return f.ask(ctx, client, admin, urls[i], authorization) })
		go replies[i]()
	}
	var failed error
	for i, admin := range admins {
		if text, err := replies[i](); err != nil {
			failed = errors.Join(failed, fmt.Errorf("%s: %w", admin, err))
		} else if _, err := out.Write(text); err != nil {
			return err
		}
	}
	return failed
}

// ask returns what is printed for one server.
func (f *topFlags) ask(ctx context.Context, client *http.Client, admin, address, authorization string) ([]byte, error) {
	u, _ := url.Parse(address) // AdminList has checked it
	u.Path, u.RawQuery = f.url+"/top", "n="+strconv.Itoa(f.n)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return nil, cliutil.UsageError{Err: err}
	}
	req.Header.Set("Authorization", authorization)
	resp, err := client.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(io.LimitReader(resp.Body, maxTopBytes))
	if err != nil {
		return nil, err
	}
	var answer topAnswer
	if json.Unmarshal(b, &answer) != nil {
		return nil, fmt.Errorf("this is not the admin port of a Gopherwood server: status %s", resp.Status)
	}
	if answer.Error != "" {
		return nil, errors.New(answer.Error)
	}
	if !f.json {
		return answer.text(admin), nil
	}
	compact, err := json.Marshal(json.RawMessage(b))
	return append(compact, '\n'), err
}

func (a *topAnswer) text(admin string) []byte {
	var out bytes.Buffer
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s: %.1f requests/s\n", admin, a.Rate)
	for _, list := range []struct {
		title string
		lines []topLine
	}{{"client", a.Clients}, {"path prefix", a.Prefixes}, {"operation", a.Operations}, {"together", a.Combinations}} {
		fmt.Fprintf(w, "\n%s\trequests/s\twrites/s\tKiB/s\tshare\tof bytes\n", list.title)
		for _, l := range list.lines {
			fmt.Fprintf(w, "%s\t%.1f\t%.1f\t%.1f\t%.0f %%\t%.0f %%\n",
				cliutil.Escaped(l.name()), l.Rate, l.Writes, l.Bytes/1024, 100*l.Share, 100*l.ByteShare)
		}
	}
	fmt.Fprintln(w)
	w.Flush()
	return out.Bytes()
}

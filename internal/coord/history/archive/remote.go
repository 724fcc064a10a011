package archive

import (
	"cmp"
	"context"
	"errors"
	"io"
	"iter"
	"net"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/cluster/machine"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/engine/offline"
	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/internal/platform/lists"
	"gopherwood/replica/admin"
)

// Remote is an Ensemble reached through its members' admin ports.
type Remote struct {
	members []*admin.Client
	timeout time.Duration
	http    *http.Client // unlike the members', it keeps connections open

	// Backup does not use these.
	history   *history.Client // nil before the first survey
	ensemble  uint64
	ancestors string
	surveyed  time.Time // when the ensemble's clock read clockMs; zero after a failure
	clockMs   int64
}

// NewRemote returns the ensemble of the given members, which share their credentials and their HTTP client. The timeout
// bounds one request for changes.
func NewRemote(members []*admin.Client, timeout time.Duration) *Remote {
	r := &Remote{members: members, timeout: timeout, http: cmp.Or(members[0].HTTP, http.DefaultClient)}
	if t, ok := r.http.Transport.(*http.Transport); ok {
		t = t.Clone()
		t.DisableKeepAlives = false
		r.http = &http.Client{Transport: t}
	}
	return r
}

// Close releases idle connections.
func (r *Remote) Close() { r.http.CloseIdleConnections() }

// answer is a member's status, and when it arrived.
type answer struct {
	recovery.Member
	at time.Time
}

// clockAhead is how far the member's clock is ahead of this machine's, at least.
func (a answer) clockAhead() time.Duration { return time.UnixMilli(a.Status.ClockMs).Sub(a.at) }

// timekeeper returns the member whose clock counts: the first, unless most of the others contradict it.
func timekeeper(answers []answer) answer {
	sorted := slices.SortedFunc(slices.Values(answers), func(a, b answer) int { return cmp.Compare(a.clockAhead(), b.clockAhead()) })
	low, high := sorted[(len(sorted)-1)/2], sorted[len(sorted)/2]
	if ahead := answers[0].clockAhead(); ahead < low.clockAhead()-maxSkew || ahead > high.clockAhead()+maxSkew {
		return low
	}
	return answers[0]
}

// ask returns the members that answer: the leader first, then those that know one.
func (r *Remote) ask(ctx context.Context) ([]answer, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	answers, errs := make([]answer, len(r.members)), make([]error, len(r.members))
	concurrent.Each(len(r.members), len(r.members), func(i int) {
		status, err := r.members[i].Status(ctx)
		if errs[i] = err; err == nil {
			answers[i] = answer{recovery.Member{Client: r.members[i], Status: status}, time.Now()}
			time.AfterFunc(statusTimeout, cancel)
		}
	})
	if answers = slices.DeleteFunc(answers, func(a answer) bool { return a.Status == nil }); len(answers) == 0 {
		return nil, errors.Join(errs...)
	}
	rank := func(a answer) int {
		return slices.Index([]bool{a.Status.Leads, a.Status.Leader != 0, a.Status.Ensemble != "", true}, true)
	}
	slices.SortStableFunc(answers, func(a, b answer) int { return cmp.Compare(rank(a), rank(b)) })
	for _, a := range answers {
		if a.Status.Machine != machine.Coordination {
			return nil, refusedf(`%s belongs to %s, which keeps no history of its changes; use "gopherwood cluster backup" for it`, a.Client.Addr, machine.Title(a.Status.Machine))
		}
	}
	return answers, nil
}

// survey finds out which ensemble the members belong to now, and reads its clock.
func (r *Remote) survey(ctx context.Context) ([]answer, error) {
	answers, err := r.ask(ctx)
	if err != nil {
		return nil, err
	}
	best := answers[0]
	id, err := strconv.ParseUint(best.Status.Ensemble, 16, 64) // unlike history and backups, it has no leading zeros
	if err != nil {
		return nil, &admin.Error{Status: http.StatusServiceUnavailable, Text: "the servers have not formed an ensemble yet"}
	}
	if id != r.ensemble {
		addrs := lists.Map(r.members, func(m *admin.Client) string { return m.Addr })
		o := history.Options{HTTP: r.http, Timeout: r.timeout, Ensemble: ensembleName(id), Export: true}
		if auth := best.Client.Authorization; auth != "" {
			o.Authorization = []string{auth}
		}
		h, err := history.New(addrs, o)
		if err != nil {
			return nil, &RefusedError{err}
		}
		r.history, r.ensemble = h, id
	}
	r.ancestors = best.Status.Ancestors
	keeper := timekeeper(answers)
	r.surveyed, r.clockMs = keeper.at, keeper.Status.ClockMs
	return answers, nil
}

// Check implements Ensemble. One member that exports its history is enough.
func (r *Remote) Check(ctx context.Context) error {
	answers, err := r.survey(ctx)
	for _, a := range answers {
		failure := r.probe(ctx, a.Client)
		if failure == nil {
			return nil
		}
		if err == nil || isRefusal(err) && !isRefusal(failure) {
			err = failure
		}
	}
	return err
}

// probe finds out whether a member exports its history, with a cursor for which it reads none.
func (r *Remote) probe(ctx context.Context, m *admin.Client) error {
	_, err := r.export(ctx, m, historywire.Query{Filter: change.Everything, After: history.Latest, HasAfter: true})
	switch historywire.CodeOf(err) {
	case historywire.CodeAhead:
		return nil
	case historywire.CodeUnauthenticated, historywire.CodeForbidden:
		return refusedf("%s refuses to export its history: %w", m.Addr, &admin.Error{Status: http.StatusForbidden, Text: err.Error()})
	case historywire.CodeUnsupported:
		return refusedf(`%s runs a version without history; upgrade the servers, or use "gopherwood cluster backup"`, m.Addr)
	case historywire.CodeOff:
		return refusedf("%s records no history; start the servers with --history and --history-bytes above 0", m.Addr)
	case historywire.CodeUnavailable:
		return &admin.Error{Status: http.StatusServiceUnavailable, Text: m.Addr + ": " + err.Error()}
	}
	return err
}

// Barrier implements Ensemble.
func (r *Remote) Barrier(ctx context.Context) (Point, error) {
	if time.Since(r.surveyed) > surveyInterval {
		if _, err := r.survey(ctx); err != nil {
			return Point{}, err
		}
	}
	nowMs := r.clockMs + time.Since(r.surveyed).Milliseconds()
	cursor, err := r.history.Now(ctx)
	if err != nil {
		r.surveyed = time.Time{} // the ensemble may be another one by now
		return Point{}, err
	}
	return Point{Ensemble: cursor.Ensemble, Ancestors: r.ancestors, Zxid: cursor.Zxid, TimeMs: nowMs}, nil
}

// Salvage implements Ensemble. It asks the members itself, because package history begins every read with a barrier.
func (r *Remote) Salvage(ctx context.Context, from history.Cursor) (change.Page, bool) {
	q := historywire.Query{Filter: change.Everything, After: from.Zxid, HasAfter: true, Ensemble: from.Ensemble}
	for _, m := range r.members {
		if page, err := r.export(ctx, m, q); err == nil && page.Ensemble == from.Ensemble && page.Through > from.Zxid {
			return page, true
		}
	}
	return change.Page{}, false
}

// export asks one member for a page.
func (r *Remote) export(ctx context.Context, m *admin.Client, q historywire.Query) (change.Page, error) {
	ctx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	base := adminhttp.BaseURL(m.Addr)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, base+historywire.PathExport+"?"+q.Values().Encode(), nil)
	if err != nil {
		return change.Page{}, err
	}
	request.Header = http.Header{"Accept": {historywire.BinaryType}}
	if request.Header.Set(admin.Header, "1"); m.Authorization != "" {
		request.Header.Set("Authorization", m.Authorization)
	}
	response, err := r.http.Do(request)
	if err != nil {
		return change.Page{}, err
	}
	return historywire.ReadPage(response)
}

// Changes implements Ensemble.
func (r *Remote) Changes(ctx context.Context, after, until int64) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		for page, err := range r.history.Pages(ctx, change.Everything, after, until) {
			if n := len(page.Transactions); n > 0 && page.Through == until {
				r.doubt(page.Transactions[n-1].TimeMs)
			}
			if !yield(page, err) {
				return
			}
		}
	}
}

// doubt has the clock read again if a recent stamp is far from it, because the clock may have been stepped.
func (r *Remote) doubt(stampMs int64) {
	if off := time.UnixMilli(r.clockMs).Add(time.Since(r.surveyed)).Sub(time.UnixMilli(stampMs)); off.Abs() > pollInterval+maxSkew {
		r.surveyed = time.Time{}
	}
}

// Backup implements Ensemble.
func (r *Remote) Backup(ctx context.Context, w io.Writer) (offline.BackupInfo, error) {
	answers, err := r.ask(ctx)
	if err != nil {
		return offline.BackupInfo{}, err
	}
	members := lists.Map(answers, func(a answer) recovery.Member { return a.Member })
	info, err := recovery.Backup(ctx, members, false, w)
	if e, ok := errors.AsType[*admin.Error](err); ok && (e.Status == http.StatusUnauthorized || e.Status == http.StatusForbidden) {
		err = refusedf("the servers refuse a backup: %w", err)
	}
	if i := slices.IndexFunc(answers, func(a answer) bool { return a.Status.Server == info.Server }); i >= 0 {
		if behind := timekeeper(answers).clockAhead() - answers[i].clockAhead(); behind > 0 || behind < -maxSkew {
			info.Time = info.Time.Add(behind) // changes have the ensemble's time
		}
	}
	return info, err
}

// SourcesOf names the members for Options.Sources. A loopback address is another server on each host.
func SourcesOf(members []*admin.Client) (all []string) {
	for _, m := range members {
		_, addr, isURL := strings.Cut(m.Addr, "://")
		if !isURL {
			addr = m.Addr
		}
		if host, port, _ := net.SplitHostPort(strings.TrimSuffix(addr, "/")); host == "localhost" || net.ParseIP(host).IsLoopback() {
			name, _ := os.Hostname() // then hosts can't be told apart
			addr = net.JoinHostPort(strings.Replace(host, "localhost", "127.0.0.1", 1), port) + "@" + name
		}
		all = append(all, addr)
	}
	return all
}

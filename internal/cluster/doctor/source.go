package doctor

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"strings"

	"gopherwood/internal/platform/adminhttp"
	"gopherwood/internal/platform/concurrent"
	"gopherwood/replica/admin"
)

// Source fetches what the checks need from one server. It must be safe for concurrent use.
type Source interface {
	// Fetch stores the response of an admin route in answer, which points to that route's type. CauseOf classifies its
	// errors.
	Fetch(ctx context.Context, path string, answer any) error
}

// Readiness is the response of /readyz.
type Readiness struct {
	Ready  bool
	Reason string // why not, in the server's words
}

// Remote is the Source of a server's admin port.
type Remote struct{ Client *admin.Client }

// Fetch implements Source.
func (r Remote) Fetch(ctx context.Context, path string, answer any) error {
	ready, ok := answer.(*Readiness)
	if !ok {
		return r.Client.Ask(ctx, http.MethodGet, path, nil, answer)
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, adminhttp.BaseURL(r.Client.Addr)+path, nil)
	if err != nil {
		return err
	}
	resp, err := cmp.Or(r.Client.HTTP, http.DefaultClient).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusServiceUnavailable {
		return &admin.Error{Status: resp.StatusCode, Text: path + " returned " + resp.Status}
	}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxReasonBytes))
	*ready = Readiness{resp.StatusCode == http.StatusOK, strings.TrimSpace(string(text))}
	return err
}

// Recording is a Source that repeats earlier responses, for a caller that must not wait. It returns ErrNoAccess for
// those that it lacks.
type Recording map[string]response

// Record fetches the routes that the checks need from every server. It leaves out those that need credentials.
func Record(ctx context.Context, from Source, service Service) Recording {
	routes := slices.DeleteFunc(routesOf(checks([]Service{service})), func(r *Route) bool { return r.Shared })
	all := Recording{}
	for i, got := range concurrent.Map(routes, func(r *Route) response { return r.fetch(ctx, from) }) {
		if CauseOf(got.err) != Denied {
			all[routes[i].Path] = got
		}
	}
	return all
}

// Fetch implements Source.
func (r Recording) Fetch(_ context.Context, path string, answer any) error {
	got, ok := r[path]
	if !ok || got.err != nil {
		return cmp.Or(got.err, ErrNoAccess)
	}
	encoded, err := json.Marshal(got.value) // the caller gets a deep copy
	return cmp.Or(err, json.Unmarshal(encoded, answer))
}

package cutover

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"syscall"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/cutover"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/sim/bubble"
	"gopherwood/replica/admin"
)

// adminPort calls a new server's HTTP handler in process, as a request from its own machine.
type adminPort struct {
	host    *newHost
	latency time.Duration
}

// RoundTrip implements http.RoundTripper.
func (a adminPort) RoundTrip(r *http.Request) (*http.Response, error) {
	if !bubble.Sleep(r.Context(), a.latency) {
		return nil, r.Context().Err()
	}
	p := a.host.process.Load()
	if p == nil {
		return nil, syscall.ECONNREFUSED
	}
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(p.ctx, cancel)()
	request := httptest.NewRequestWithContext(ctx, r.Method, r.URL.String(), r.Body)
	request.Header, request.RemoteAddr = r.Header, "127.0.0.1:1"
	response, served := httptest.NewRecorder(), make(chan struct{})
	go func() {
		defer close(served)
		p.daemon.AdminHandler().ServeHTTP(response, request)
	}()
	select {
	case <-served:
	case <-ctx.Done():
	}
	if !bubble.Sleep(ctx, a.latency) {
		return nil, errors.Join(r.Context().Err(), io.ErrUnexpectedEOF)
	}
	return response.Result(), nil
}

// ensembleMember implements cutover.Member.
type ensembleMember struct {
	in     *invocation
	client *admin.Client
}

// Status implements cutover.Member.
func (m ensembleMember) Status(ctx context.Context) (*adminserver.Migration, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	s := &adminserver.Migration{}
	return s, m.in.read(func() error { return m.client.Ask(ctx, http.MethodGet, "/migration", nil, s) })
}

// Backup implements cutover.Member.
func (m ensembleMember) Backup(ctx context.Context, w io.Writer) error {
	return m.in.read(func() error {
		_, err := m.client.BackupStale(ctx, w)
		return err
	})
}

// Preflight implements cutover.Member.
func (m ensembleMember) Preflight(ctx context.Context, query url.Values) (*preflight.Report, error) {
	r := &preflight.Report{}
	return r, m.in.read(func() error { return m.client.Ask(ctx, http.MethodPost, "/migration/preflight", query, r) })
}

// ensemble implements cutover.Ensemble as the command line does.
type ensemble struct{ in *invocation }

func (e ensemble) members() (all []ensembleMember) {
	w := e.in.world
	for _, h := range w.news {
		transport := adminPort{h, w.Net.Latency()}
		all = append(all, ensembleMember{e.in, &admin.Client{Addr: "localhost:8080", HTTP: &http.Client{Transport: transport}}})
	}
	return all
}

// Members implements cutover.Ensemble.
func (e ensemble) Members() (all []cutover.Member, _ error) {
	for _, m := range e.members() {
		all = append(all, m)
	}
	return all, nil
}

// Status implements cutover.Ensemble.
func (e ensemble) Status(ctx context.Context) (*adminserver.Migration, error) {
	var all []*adminserver.Migration
	var why error
	for _, m := range e.members() {
		switch s, err := m.Status(ctx); {
		case err != nil:
			why = err
		case s.Leads:
			all = slices.Insert(all, 0, s)
		default:
			all = append(all, s)
		}
	}
	if len(all) == 0 {
		return nil, why
	}
	for _, other := range all[1:] {
		all[0].Standby = append(all[0].Standby, other.Standby...)
		all[0].Departed = append(all[0].Departed, other.Departed...)
		for id, reason := range other.Refused {
			if all[0].Refused == nil {
				all[0].Refused = map[uint64]string{}
			}
			all[0].Refused[id] = reason
		}
	}
	return all[0], nil
}

// Step implements cutover.Ensemble.
func (e ensemble) Step(ctx context.Context, step string, query url.Values) (*adminserver.Migration, error) {
	s := &adminserver.Migration{}
	err := e.in.change(step+" "+query.Encode(), func() error {
		return e.onLeader(ctx, func(c *admin.Client) error { return c.Ask(ctx, http.MethodPost, "/migration"+step, query, s) })
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

// onLeader tries one member after the other, and waits while those that answer know no leader.
func (e ensemble) onLeader(ctx context.Context, do func(*admin.Client) error) error {
	for {
		var refusal, failure error
		for _, m := range e.members() {
			err := e.in.read(func() error { return do(m.client) })
			switch answer, answered := errors.AsType[*admin.Error](err); {
			case answered && answer.NotLeader():
				refusal = err
			case answered, err == nil:
				return err
			default:
				failure = err
			}
		}
		if refusal == nil {
			return failure
		}
		if !bubble.Sleep(ctx, leaderPoll) {
			return refusal
		}
	}
}

// Connected implements cutover.Ensemble.
func (e ensemble) Connected(context.Context) (ids []uint64, err error) {
	w := e.in.world
	if w.newLeader() == nil {
		return nil, errors.New("no server leads")
	}
	for _, h := range w.news {
		if h.process.Load() != nil {
			ids = append(ids, uint64(h.id))
		}
	}
	return ids, nil
}

// SendRest implements cutover.Ensemble. No ZooKeeper is standalone here.
func (ensemble) SendRest(context.Context, func(io.Writer) error) (*adminserver.Migration, error) {
	return nil, errors.ErrUnsupported
}

package doctor

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"

	"gopherwood/internal/ops/recovery"
)

// route is a route of the admin port that a check reads.
type route struct {
	path      string
	subject   string // what is not checked without it
	shared    bool   // the response is about the whole ensemble, so one server's is enough
	vital     bool   // an unexplained failure is an error, because it can hide that writes are refused
	ark       bool   // it belongs to Ark, not to the coordination service
	newAnswer func() any
}

// response is the result of one request. It is zero if none was sent.
type response struct {
	value any
	err   error
}

func routeOf[T any](r route) *route {
	r.newAnswer = func() any { return new(T) }
	return &r
}

func routesOf(checks []check) (all []*route) {
	for _, c := range checks {
		for _, r := range c.needs {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}

func (r *route) fetch(ctx context.Context, from Source) response {
	timeout := fetchTimeout
	if r.ark {
		timeout = arkFetchTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	answer := r.newAnswer()
	if err := from.Fetch(ctx, r.path, answer); err != nil {
		return response{err: err}
	}
	return response{value: answer}
}

// ask fetches the route from a member. A failure does not count if the member's service need not have the route.
func (r *route) ask(ctx context.Context, m *Member) response {
	if m.Status == nil || m.Source == nil || (r.ark && !recovery.IsArk(m.Status.Machine)) {
		return response{}
	}
	got := r.fetch(ctx, m.Source)
	if !r.ark && !recovery.IsCoordinator(m.Status.Machine) {
		got.err = nil
	}
	return got
}

// fetch sends the requests concurrently, so that a server that hangs costs one timeout.
func (e *exam) fetch(ctx context.Context, routes []*route) {
	var wg sync.WaitGroup
	e.responses = map[*route][]response{}
	for _, r := range routes {
		all := make([]response, len(e.Members))
		e.responses[r] = all
		if r.shared {
			wg.Go(func() { e.fetchShared(ctx, r, all) })
			continue
		}
		for i := range all {
			wg.Go(func() { all[i] = r.ask(ctx, &e.Members[i]) })
		}
	}
	wg.Wait()
}

// fetchShared keeps the response of the leader, or else of the first member that offers the route.
func (e *exam) fetchShared(ctx context.Context, r *route, all []response) {
	for _, i := range e.bestFirst() {
		got := r.ask(ctx, &e.Members[i])
		if got.value == nil && got.err == nil {
			continue
		}
		clear(all)
		all[i] = got
		if cause := CauseOf(got.err); got.err == nil || (cause != NoRoute && cause != NoAccess) {
			return
		}
	}
}

// bestFirst returns the indexes of the members, beginning with that of Best.
func (e *exam) bestFirst() (order []int) {
	best := Best(e.Members)
	for i := range e.Members {
		if &e.Members[i] == best {
			order = slices.Insert(order, 0, i)
		} else {
			order = append(order, i)
		}
	}
	return order
}

// answers yields the successful responses of a route, whose type is T.
func answers[T any](e *exam, r *route) iter.Seq2[*Member, *T] {
	return func(yield func(*Member, *T) bool) {
		for i, got := range e.responses[r] {
			if got.value != nil && !yield(&e.Members[i], got.value.(*T)) {
				return
			}
		}
	}
}

// reportFailures reports the checks that could not run on the member with that index, in one finding for each cause.
func (e *exam) reportFailures(i int, routes []*route) {
	failed := map[Cause][]*route{}
	for _, r := range routes {
		if err := e.responses[r][i].err; err != nil {
			failed[CauseOf(err)] = append(failed[CauseOf(err)], r)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(failed)) {
		var subjects []string
		for _, r := range failed[cause] {
			subjects = append(subjects, r.subject)
		}
		err := e.responses[failed[cause][0]][i].err
		if request, ok := errors.AsType[*url.Error](err); ok {
			err = request.Err
		}
		level, do, why := "warning", "try again; if this persists, check its log and its load", err.Error()
		switch cause {
		case NoRoute:
			do, why = "upgrade it", "its release does not report that"
		case Denied:
			do = "give credentials with --auth, or run the command on that server as root"
		case NoAccess:
			level, do = Note, cause.remedy()
		case TimedOut:
			why = "the request timed out"
			fallthrough
		default:
			if slices.ContainsFunc(failed[cause], func(r *route) bool { return r.vital }) {
				level = "error"
			}
		}
		e.Add(level, e.Members[i].Status.Server, do, "some checks could not run on it (%s): %s",
			strings.Join(subjects, ", "), strings.Map(printable, why))
	}
}

package doctor

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"maps"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"gopherwood/internal/platform/lists"
)

// Route is a route of the admin port that a check reads.
type Route struct {
	Path    string
	Subject string        // what is not checked without it
	Machine string        // of the service that has it; "": any service may
	Shared  bool          // the response is about the whole ensemble, so one server's is enough
	Vital   bool          // an unexplained failure is an error, because it can hide that writes are refused
	Timeout time.Duration // default: fetchTimeout

	newAnswer func() any
}

// response is the result of one request. It is zero if none was sent.
type response struct {
	value any
	err   error
}

// RouteOf completes a route whose response has the type T.
func RouteOf[T any](r Route) *Route {
	r.newAnswer = func() any { return new(T) }
	return &r
}

func routesOf(checks []Check) (all []*Route) {
	for _, c := range checks {
		for _, r := range c.Needs {
			if !slices.Contains(all, r) {
				all = append(all, r)
			}
		}
	}
	return all
}

func (r *Route) fetch(ctx context.Context, from Source) response {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(r.Timeout, fetchTimeout))
	defer cancel()
	answer := r.newAnswer()
	if err := from.Fetch(ctx, r.Path, answer); err != nil {
		return response{err: err}
	}
	return response{value: answer}
}

// ask fetches the route from a member. A failure does not count if the member's service need not have the route.
func (e *Exam) ask(ctx context.Context, r *Route, m *Member) response {
	if m.Status == nil || m.Source == nil || (r.Machine != "" && r.Machine != m.Status.Machine) {
		return response{}
	}
	got := r.fetch(ctx, m.Source)
	if r == readyRoute && !serviceOf(e.Services, *m).RequiresReadiness {
		got.err = nil
	}
	return got
}

// fetch sends the requests concurrently, so that a server that hangs costs one timeout.
func (e *Exam) fetch(ctx context.Context, routes []*Route) {
	var wg sync.WaitGroup
	e.responses = map[*Route][]response{}
	for _, r := range routes {
		all := make([]response, len(e.Members))
		e.responses[r] = all
		if r.Shared {
			wg.Go(func() { e.fetchShared(ctx, r, all) })
			continue
		}
		for i := range all {
			wg.Go(func() { all[i] = e.ask(ctx, r, &e.Members[i]) })
		}
	}
	wg.Wait()
}

// fetchShared keeps the response of the leader, or else of the first member that offers the route.
func (e *Exam) fetchShared(ctx context.Context, r *Route, all []response) {
	for _, i := range e.bestFirst() {
		got := e.ask(ctx, r, &e.Members[i])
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
func (e *Exam) bestFirst() (order []int) {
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

// Answers yields the successful responses of a route, whose type is T, in the order of the members.
func Answers[T any](e *Exam, r *Route) iter.Seq2[*Member, *T] {
	return func(yield func(*Member, *T) bool) {
		for i, got := range e.responses[r] {
			if got.value != nil && !yield(&e.Members[i], got.value.(*T)) {
				return
			}
		}
	}
}

// AnswersBestFirst returns those responses, beginning with that of the Best member.
func AnswersBestFirst[T any](e *Exam, r *Route) (all []*T) {
	for _, i := range e.bestFirst() {
		if answer, ok := e.responses[r][i].value.(*T); ok {
			all = append(all, answer)
		}
	}
	return all
}

// reportFailures reports the checks that could not run on the member with that index, in one finding for each cause.
func (e *Exam) reportFailures(i int, routes []*Route) {
	failed := map[Cause][]*Route{}
	for _, r := range routes {
		if err := e.responses[r][i].err; err != nil {
			failed[CauseOf(err)] = append(failed[CauseOf(err)], r)
		}
	}
	for _, cause := range slices.Sorted(maps.Keys(failed)) {
		subjects := lists.Join(failed[cause], ", ", func(r *Route) string { return r.Subject })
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
			if slices.ContainsFunc(failed[cause], func(r *Route) bool { return r.Vital }) {
				level = "error"
			}
		}
		e.Add(level, e.Members[i].Status.Server, do, "some checks could not run on it (%s): %s",
			subjects, strings.Map(Printable, why))
	}
}

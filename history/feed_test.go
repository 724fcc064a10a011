package history_test

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/internal/coord/server"
	"gopherwood/internal/platform/test/poll"
	"gopherwood/zk"
)

// collect returns the paths of the changes in pages, and the error that ends them.
func collect(pages iter.Seq2[change.Page, error]) (paths []string, err error) {
	for page, err := range pages {
		if err != nil {
			return paths, err
		}
		paths = append(paths, pathsIn(page)...)
	}
	return paths, nil
}

func pathsIn(page change.Page) (paths []string) {
	for _, t := range page.Transactions {
		for _, c := range t.Changes {
			paths = append(paths, c.Path)
		}
	}
	return paths
}

func wantPaths(t *testing.T, pages iter.Seq2[change.Page, error], want ...string) {
	t.Helper()
	if got, err := collect(pages); err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

// endAt makes a server's history end at a zxid, like that of a server that then fell behind and installed a snapshot.
func endAt(zxid int64) hook {
	return func(w http.ResponseWriter, r *http.Request, real http.Handler) {
		q, err := historywire.ParseQuery(r.URL.RawQuery, time.Now())
		switch {
		case err != nil || q.After == history.Latest:
		case q.After >= zxid:
			historywire.WriteError(w, &change.GapError{After: q.After, Intervals: []change.Interval{{Through: zxid}}})
			return
		default:
			q.Until, q.Wait = zxid, 0
			r.URL.RawQuery = q.Values().Encode()
		}
		real.ServeHTTP(w, r)
	}
}

func cutShort(w http.ResponseWriter, r *http.Request, real http.Handler) {
	whole := httptest.NewRecorder()
	real.ServeHTTP(whole, r)
	w.Header().Set("Content-Type", historywire.BinaryType)
	_, _ = w.Write(whole.Body.Bytes()[:whole.Body.Len()-1])
	w.(http.Flusher).Flush()
	panic(http.ErrAbortHandler)
}

func TestFeedAcrossFailures(t *testing.T) {
	t.Parallel()
	r := start(t, 3)
	var onRetry func()
	h := r.client(history.Options{OnRetry: func(error) { onRetry() }})
	onRetry = func() {}
	cursor, err := h.Now(t.Context())
	r.check(err)
	next, stop := iter.Pull2(h.Feed(t.Context(), subtree("/app"), cursor))
	defer func() { stop() }()
	read := func(want ...string) {
		t.Helper()
		var got []string
		for len(got) < len(want) {
			page, err, _ := next()
			r.check(err)
			if page.After != cursor.Zxid || page.Ensemble != cursor.Ensemble {
				t.Fatalf("%+v does not continue from %+v", page, cursor)
			}
			got, cursor.Zxid = append(got, pathsIn(page)...), page.Through
		}
		if !slices.Equal(got, want) {
			t.Fatalf("got %q, want %q", got, want)
		}
	}
	r.make("/app", "/other", "/app/1")
	read("/app", "/app/1")

	r.make("/app/2") // the first server breaks off, and the second has a gap
	r.forget(1)
	r.ports[0].intercept(cutShort)
	r.make("/app/3")
	read("/app/2", "/app/3")

	for _, p := range r.ports { // all are down, and one comes back
		p.intercept(hangUp)
	}
	retries := 0
	onRetry = func() {
		if retries++; retries == 2 {
			r.ports[0].intercept(passOn)
		}
	}
	r.make("/app/4")
	read("/app/4")

	stop() // the consumer restarts while the leader dies
	r.make("/app/5")
	r.check(r.conn.Close())
	leader := r.Which("leader")
	leader.Close()
	for i, p := range r.ports {
		if r.Members[i] == leader {
			p.intercept(hangUp)
		} else {
			p.intercept(passOn)
		}
	}
	r.conn = r.Client(r.Which("follower"), patient)
	poll.Until(r.t, "a write succeeds", func() bool {
		_, err := r.conn.Create(t.Context(), "/app/6", nil, client.CreateOptions{})
		return err == nil || errors.Is(err, zk.ErrNodeExists)
	})
	next, stop = iter.Pull2(r.client(history.Options{}).Feed(t.Context(), subtree("/app"), cursor))
	read("/app/5", "/app/6")
}

func TestGapsAreBridgedOrReported(t *testing.T) {
	t.Parallel()
	r := start(t, 3)
	ctx, f := t.Context(), subtree("/app")
	r.make("/app")
	early := r.now()
	r.make("/app/1")
	middle := r.now()
	r.forget(1)
	r.make("/app/2")
	h := r.client(history.Options{})

	r.ports[0].intercept(endAt(middle))
	r.ports[2].intercept(olderVersion)
	wantPaths(t, h.Pages(ctx, f, 0, history.Latest), "/app", "/app/1", "/app/2")
	if window, err := h.Window(ctx); err != nil || window.After != 0 || window.Through != r.now() {
		t.Errorf("Window() = %+v, %v", window, err)
	}

	r.ports[0].intercept(endAt(early))
	for _, pages := range []iter.Seq2[change.Page, error]{h.Pages(ctx, f, 0, history.Latest), h.Feed(ctx, f, history.Cursor{})} {
		got, err := collect(pages)
		gap, ok := errors.AsType[*history.GapError](err)
		if !slices.Equal(got, []string{"/app"}) || !ok || gap.After != early || len(gap.Intervals) != 2 || gap.Intervals[1].After != middle || len(gap.Unreachable) > 0 {
			t.Errorf("got %q, %v", got, err)
		}
	}
	_, err := h.PlanUndo(ctx, history.UndoOptions{Path: "/app", To: at(early)})
	if _, ok := errors.AsType[*change.GapError](err); !ok || !strings.Contains(err.Error(), fmt.Sprintf("complete after zxid %#x", middle)) {
		t.Errorf("an undo across the gap: %v", err)
	}

	r.ports[2].intercept(hangUp)
	_, err = collect(h.Pages(ctx, f, early, history.Latest))
	if gap, ok := errors.AsType[*history.GapError](err); !ok || len(gap.Unreachable) != 1 || gap.Unreachable[0].Addr != r.ports[2].addr {
		t.Errorf("with a server down: %v", err)
	}
	waiting := r.client(history.Options{OnRetry: func(error) { r.ports[2].intercept(passOn) }})
	for page, err := range waiting.Feed(ctx, f, history.Cursor{Zxid: early}) {
		if got := pathsIn(page); err != nil || !slices.Equal(got, []string{"/app/1", "/app/2"}) {
			t.Errorf("once it is back: %q, %v", got, err)
		}
		break
	}

	r.ports[2].intercept(passOn)
	archived := r.client(history.Options{Archive: r.client(history.Options{}, r.ports[2])}, r.ports[:2]...)
	wantPaths(t, archived.Pages(ctx, f, 0, history.Latest), "/app", "/app/1", "/app/2")
	r.forget(2)
	if _, err := collect(archived.Pages(ctx, f, 0, history.Latest)); err == nil || !strings.Contains(err.Error(), "the archive lacks it too") {
		t.Errorf("with a gap in the archive: %v", err)
	}
}

func TestFeedEnds(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	ctx, f, h := t.Context(), subtree("/app"), r.client(history.Options{})
	_, err := collect(h.Feed(ctx, f, history.Cursor{Zxid: r.now() + 1}))
	wantError(t, err, history.ErrFuture)
	_, err = collect(r.client(history.Options{}).Feed(ctx, f, history.Cursor{Ensemble: "0123456789abcdef"}))
	wantError(t, err, history.ErrOtherEnsemble)
	_, err = collect(r.client(history.Options{Authorization: []string{"unknown scheme"}}).Feed(ctx, f, history.Cursor{}))
	if e, ok := errors.AsType[*history.ServerError](err); !ok || e.StatusCode != http.StatusUnauthorized {
		t.Errorf("with wrong credentials: %v", err)
	}

	r.ports[0].intercept(func(w http.ResponseWriter, _ *http.Request, _ http.Handler) {
		historywire.WriteError(w, &change.ResetError{Zxid: 7})
	})
	_, err = collect(h.Feed(ctx, f, history.Cursor{}))
	if reset, ok := errors.AsType[*change.ResetError](err); !ok || reset.Zxid != 7 {
		t.Errorf("at a reset: %v", err)
	}

	r.ports[0].intercept(hangUp)
	stopped, cancel := context.WithCancel(ctx)
	defer cancel()
	_, err = collect(r.client(history.Options{OnRetry: func(error) { cancel() }}).Feed(stopped, f, history.Cursor{}))
	wantError(t, err, context.Canceled)

	off := start(t, 1, func(c *server.Config) { c.Journal = nil })
	_, err = collect(off.client(history.Options{}).Feed(ctx, f, history.Cursor{}))
	wantError(t, err, history.ErrDisabled)
}

func TestEnsemblesAreNotMixed(t *testing.T) {
	t.Parallel()
	r, other := start(t, 1), start(t, 1)
	ctx := t.Context()
	for _, r := range []*rig{r, other} {
		r.make("/app")
		r.deleteAll(r.conn, "/app")
	}
	h := r.client(history.Options{}, r.ports[0], other.ports[0])
	p := r.plan(h, history.UndoOptions{Path: "/app", To: at(r.now() - 1)})
	_, err := h.At(ctx, other.conn, at(1))
	wantError(t, err, history.ErrOtherEnsemble)
	if status := h.Status(ctx); status[0].Err != nil || !errors.Is(status[1].Err, history.ErrOtherEnsemble) {
		t.Errorf("Status() = %+v", status)
	}
	wantError(t, h.Purge(ctx, change.Moment{IsNow: true}), history.ErrOtherEnsemble)
	_, err = other.client(history.Options{}).Apply(ctx, p, history.ApplyOptions{RaiseLevel: true})
	wantError(t, err, history.ErrOtherEnsemble)
	wantPaths(t, other.client(history.Options{}).Pages(ctx, subtree("/app"), 0, history.Latest), "/app", "/app")

	r.ports[0].intercept(hangUp)
	_, err = collect(h.Pages(ctx, subtree("/app"), 0, history.Latest))
	wantError(t, err, history.ErrOtherEnsemble)
}

func TestPurgeNamesMissedServers(t *testing.T) {
	t.Parallel()
	r := start(t, 3)
	r.make("/app")
	r.ports[1].intercept(hangUp)
	h := r.client(history.Options{})
	_, err := h.Window(t.Context())
	r.check(err)
	poll.Until(r.t, "all have started", func() bool {
		s := h.Status(t.Context())
		return s[0].Err == nil && s[2].Err == nil
	})
	err = h.Purge(t.Context(), change.Moment{IsNow: true})
	if missed, ok := errors.AsType[*history.UnavailableError](err); !ok || len(missed.Servers) != 1 || missed.Servers[0].Addr != r.ports[1].addr {
		t.Errorf("got %v", err)
	}
	_, err = collect(h.Pages(t.Context(), subtree("/app"), 0, history.Latest))
	if _, ok := errors.AsType[*history.GapError](err); !ok {
		t.Errorf("after the purge: %v", err)
	}
}

func TestNowIgnoresTheClientsClock(t *testing.T) {
	t.Parallel()
	r := start(t, 1)
	ctx, h := t.Context(), r.client(history.Options{})
	r.make("/secret")
	for _, skew := range []time.Duration{-time.Hour, time.Hour} {
		before := r.now()
		r.set("/secret", "new")
		now, err := change.ParseMoment("now", time.Now().Add(skew))
		r.check(err)
		if zxid, err := h.Resolve(ctx, now); zxid != r.now() || err != nil {
			t.Errorf("%v: now is %#x, want %#x: %v", skew, zxid, r.now(), err)
		}
		wantError(t, h.Purge(ctx, change.Moment{Time: time.Now().Add(time.Hour), IsTime: true}), history.ErrFuture)
		wantPaths(t, h.Pages(ctx, subtree("/"), before, history.Latest), "/secret")

		r.check(h.Purge(ctx, now))
		if _, err = collect(h.Pages(ctx, subtree("/"), before, history.Latest)); !errors.As(err, new(*history.GapError)) {
			t.Errorf("%v: after the purge: %v", skew, err)
		}
	}
}

func TestNewRejectsBadAddresses(t *testing.T) {
	for _, addrs := range [][]string{nil, {""}, {"ftp://localhost"}, {"localhost:port"}, {"localhost?x"}, {"http://user:secret@localhost"}} {
		if _, err := history.New(addrs, history.Options{}); err == nil || strings.Contains(err.Error(), "secret") {
			t.Errorf("New(%q): %v", addrs, err)
		}
	}
}

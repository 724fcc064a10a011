package fsclient

import (
	"errors"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"

	"gopherwood/examples/fsmaster/core"
	"gopherwood/internal/platform/test/virtualtime"
)

const (
	hangs = -1
	down  = -2
)

// fakeMasters stands in for the masters a, b and c, and records the reads.
type fakeMasters struct {
	answers   map[string]int // an HTTP status, hangs or down; the default is 200
	asked     string
	staleness string // of the last read
}

func (f *fakeMasters) RoundTrip(r *http.Request) (*http.Response, error) {
	if r.Method == http.MethodGet {
		f.asked += r.URL.Host
		f.staleness = r.URL.Query().Get("staleness")
	}
	status := f.answers[r.URL.Host]
	switch status {
	case hangs:
		<-r.Context().Done()
		return nil, r.Context().Err()
	case down:
		return nil, errors.New("connection refused")
	case 0:
		status = http.StatusOK
	}
	return &http.Response{StatusCode: status, Body: io.NopCloser(strings.NewReader("{}"))}, nil
}

func (f *fakeMasters) client() *Client {
	c := New([]string{"a", "b", "c"}, 1)
	c.http.Transport = f
	return c
}

// expect makes n reads that accept a staleness of 4 s, and checks which masters they asked.
func (f *fakeMasters) expect(t *testing.T, c *Client, n int, masters, staleness string) {
	t.Helper()
	f.asked = ""
	query := url.Values{"path": {"/f"}}
	for range n {
		err := c.GetStale(t.Context(), "/v1/stat", query, 4*time.Second, new(core.Info))
		if err != nil {
			t.Fatal(err)
		}
	}
	if f.asked != masters || f.staleness != staleness {
		t.Errorf("the reads went to %s with staleness %s, want %s with %s", f.asked, f.staleness, masters, staleness)
	}
	if len(query) != 1 {
		t.Errorf("the caller's query has become %v", query)
	}
}

func TestStaleReadsAreSpreadAndSeeOwnWrites(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		var f fakeMasters
		c := f.client()
		f.expect(t, c, 6, "bcabca", "4s")
		_, err := c.Do(t.Context(), core.Op{Kind: core.Create})
		if err != nil {
			t.Fatal(err)
		}
		f.expect(t, c, 3, "aaa", "4s")
		time.Sleep(settle)
		f.expect(t, c, 3, "bca", settle.String())
		time.Sleep(time.Minute)
		f.expect(t, c, 3, "bca", "4s")
	})
}

func TestStaleReadsSkipAMasterThatFails(t *testing.T) {
	for _, failure := range []int{hangs, down, http.StatusMisdirectedRequest, http.StatusServiceUnavailable} {
		virtualtime.Test(t, func(t *testing.T) {
			f := fakeMasters{answers: map[string]int{"b": failure}}
			c := f.client()
			f.expect(t, c, 1, "ba", "4s")
			f.expect(t, c, 4, "caca", "4s")
			clear(f.answers)
			time.Sleep(skipFor)
			f.expect(t, c, 3, "bca", "4s")
		})
	}
}

func TestStaleReadReturnsARefusal(t *testing.T) {
	f := fakeMasters{answers: map[string]int{"b": http.StatusNotFound}}
	err := f.client().GetStale(t.Context(), "/v1/stat", nil, time.Second, new(core.Info))
	refusal, ok := errors.AsType[*Refusal](err)
	if !ok || refusal.Status != http.StatusNotFound || f.asked != "b" {
		t.Errorf("got %v after asking %s, want the refusal of b", err, f.asked)
	}
}

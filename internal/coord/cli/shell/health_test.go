package shell

import (
	"context"
	"net/http"
	"slices"
	"testing"
	"time"

	"gopherwood/internal/platform/test/virtualtime"
)

type statusSource func() int

func (s statusSource) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: s(), Body: http.NoBody}, nil
}

func TestSingleFailedChecksWithdrawNoInstance(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		h := health{check: "/", every: time.Second, timeout: time.Second, fails: 2}
		if err := h.parse("127.0.0.1:1", false); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		statuses, checks := []int{200, 500, 200, 500, 200, 500, 500, 200, 200}, 0
		h.client.Transport = statusSource(func() int {
			if checks++; checks == len(statuses) {
				cancel()
			}
			return statuses[checks-1]
		})
		var changes []int
		h.watch(ctx, func(bool, error) { changes = append(changes, checks) })
		if want := []int{1, 7, 8}; !slices.Equal(changes, want) {
			t.Errorf("the health changed at checks %v, want %v", changes, want)
		}
	})
}

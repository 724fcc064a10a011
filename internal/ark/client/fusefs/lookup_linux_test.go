package fusefs

import (
	"testing"
	"time"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/test/virtualtime"
)

func TestOpenReusesOnlyTheLatestLookup(t *testing.T) {
	virtualtime.Test(t, func(t *testing.T) {
		const file = 9
		var l recentLookups
		reuses := func(when string, want *wire.QueryResult) {
			t.Helper()
			if got, ok := l.forOpen(file); ok != (want != nil) || ok && got.result != want {
				t.Errorf("%s: got %p, %v; want %p", when, got.result, ok, want)
			}
		}
		answer := func(id namespace.Inode) *wire.QueryResult { return &wire.QueryResult{Attr: namespace.Attr{ID: id}} }
		reuses("without a lookup", nil)
		latest := answer(file)
		l.record(file, latest, time.Now())
		l.record(file, answer(file), time.Now().Add(-time.Second))
		reuses("after the late answer to an earlier lookup", latest)
		time.Sleep(reuseWindow)
		reuses("after the window", nil)

		l.record(file, latest, time.Now())
		l.record(file, nil, time.Now())
		reuses("after a lookup from the cache", nil)
		l.record(file+lookupSlots, answer(file+lookupSlots), time.Now())
		reuses("after the lookup of another file in the slot", nil)
	})
}

func TestOnlyLookupsAfterAnOpenFetchData(t *testing.T) {
	var l recentLookups
	for _, want := range []int{0, dataLookups} {
		got := 0
		for range 2 * dataLookups {
			if l.expectsOpen() {
				got++
			}
		}
		if got != want {
			t.Errorf("%d lookups fetch data, want %d", got, want)
		}
		l.forOpen(9)
	}
}

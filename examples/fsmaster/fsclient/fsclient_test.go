package fsclient

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"gopherwood/examples/fsmaster/core"
)

func TestClientMovesToTheLeader(t *testing.T) {
	const leader = 2
	var ops [3]atomic.Int32
	var masters []string
	for i := range ops {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPost {
				ops[i].Add(1)
				if i != leader {
					w.Header().Set(ForwardedHeader, "true")
				}
			}
			fmt.Fprintf(w, `{"active": %t}`, i == leader)
		}))
		defer s.Close()
		masters = append(masters, s.Listener.Addr().String())
	}
	c := New(masters, 1)
	for ops[leader].Load() == 0 { // a search can time out on a busy machine
		if _, err := c.Do(t.Context(), core.Op{Kind: core.Create}); err != nil {
			t.Fatal(err)
		}
		if ops[0].Load() > 100_000 {
			t.Fatal("the client stays with a follower")
		}
	}
	if _, err := c.Do(t.Context(), core.Op{Kind: core.Create}); err != nil {
		t.Fatal(err)
	}
	if n := ops[leader].Load(); n != 2 {
		t.Errorf("the leader got %d operations, want 2", n)
	}
}

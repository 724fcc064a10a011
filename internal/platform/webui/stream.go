package webui

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"sync/atomic"
	"time"
)

// Stream keeps an open page up to date. The script asks for it with the page's address and ?live=HASH.
type Stream struct {
	Open *atomic.Int64   // counts the streams of a server
	Max  int64           // bounds them
	Quit <-chan struct{} // ends the stream when closed; may be nil
}

// Serve sends a page's content each time it has changed, as server-sent events, until the browser or the server ends
// the stream. look returns the content, or nil if it is known to be unchanged, and the time spent on rendering it. The
// content must have no carriage return.
func (s Stream) Serve(w http.ResponseWriter, r *http.Request, look func() ([]byte, time.Duration)) {
	defer s.Open.Add(-1)
	if s.Open.Add(1) > s.Max {
		http.Error(w, "too many open pages; live updates are unavailable", http.StatusServiceUnavailable)
		return
	}
	sent := cmp.Or(r.Header.Get("Last-Event-ID"), r.URL.Query().Get("live")) // the former when a browser connects again
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Time{})
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would keep it back
	w.WriteHeader(http.StatusOK)
	for next := time.Now().Add(livePause); ; {
		_ = rc.SetWriteDeadline(time.Now().Add(liveStall))
		if err := rc.Flush(); err != nil {
			return
		}
		select {
		case <-time.After(min(liveEcho, time.Until(next))):
		case <-r.Context().Done():
			return
		case <-s.Quit:
			return
		}
		var content []byte
		if !time.Now().Before(next) {
			var took time.Duration
			content, took = look()
			next = time.Now().Add(max(livePause, time.Duration(s.Open.Load())*liveShare*took))
		}
		if content != nil && Hash(content) != sent {
			sent = Hash(content)
			fmt.Fprintf(w, "id: %s\ndata: %s\n\n", sent, bytes.ReplaceAll(content, []byte("\n"), []byte("\ndata: ")))
		} else {
			fmt.Fprint(w, "event: still\ndata:\n\n") // the page says so when it has heard nothing for a while
		}
	}
}

package console

import (
	"bytes"
	"cmp"
	"fmt"
	"net/http"
	"time"
)

// stream sends a page's content again each time it has changed, as server-sent events, until the browser or the server
// ends it.
func (c *Console) stream(w http.ResponseWriter, v *visit, p *page) {
	defer c.streams.Add(-1)
	if c.streams.Add(1) > maxLive {
		http.Error(w, "too many open pages; live updates are unavailable", http.StatusServiceUnavailable)
		return
	}
	sent := cmp.Or(v.request.Header.Get("Last-Event-ID"), v.query.Get("live")) // the former when a browser connects again
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Time{})
	w.Header().Set("Content-Type", "text/event-stream")
	w.Header().Set("X-Accel-Buffering", "no") // nginx would keep it back
	w.WriteHeader(http.StatusOK)
	look := looker{c: c, page: p}
	for next := time.Now().Add(livePause); ; {
		_ = rc.SetWriteDeadline(time.Now().Add(liveStall))
		if err := rc.Flush(); err != nil {
			return
		}
		select {
		case <-time.After(min(liveEcho, time.Until(next))):
		case <-v.request.Context().Done():
			return
		case <-c.quit:
			return
		}
		if time.Now().Before(next) {
			fmt.Fprint(w, "event: still\ndata:\n\n") // the page says so when it has heard nothing for a while
			continue
		}
		if content := look.again(v.request); content != nil && hash(content) != sent {
			sent = hash(content)
			fmt.Fprintf(w, "id: %s\ndata: %s\n\n", sent, bytes.ReplaceAll(content, []byte("\n"), []byte("\ndata: ")))
		} else {
			fmt.Fprint(w, "event: still\ndata:\n\n")
		}
		next = time.Now().Add(max(livePause, time.Duration(max(1, c.streams.Load()))*liveShare*look.took))
	}
}

// looker makes one page again and again.
type looker struct {
	c     *Console
	page  *page
	still string // see page.still
	made  time.Time
	took  time.Duration
}

// again is the page's content now; nil: it is known to be as before.
func (l *looker) again(r *http.Request) []byte {
	began := time.Now()
	v := l.c.visit(r) // the log-in may be over
	v.query.Del("live")
	if l.page.still != nil {
		still := l.page.still(l.c, v)
		if still != "" && still == l.still && began.Sub(l.made) < liveRest {
			return nil
		}
		l.still = still
	}
	content, _ := l.c.content(v, l.page)
	l.made, l.took = began, time.Since(began)
	return content
}

package console

import (
	"net/http"
	"time"

	"gopherwood/internal/webui"
)

// stream sends a page's content again each time it has changed.
func (c *Console) stream(w http.ResponseWriter, v *visit, p *page) {
	look := looker{c: c, page: p}
	webui.Stream{Open: &c.streams, Max: maxLive, Quit: c.quit}.Serve(w, v.request, func() ([]byte, time.Duration) {
		content := look.again(v.request)
		return content, look.took
	})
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

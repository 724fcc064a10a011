package console

import (
	"net/http"
	"time"

	"gopherwood/internal/platform/webui"
)

// stream sends a page's content again each time it has changed.
func (c *Console) stream(w http.ResponseWriter, r *http.Request, p *page) {
	var state string // see page.still
	var made time.Time
	var took time.Duration
	webui.Stream{Open: &c.streams, Max: maxLive, Quit: c.quit}.Serve(w, r, func() ([]byte, time.Duration) {
		began := time.Now()
		v := c.visit(r) // the log-in may be over
		if p.still != nil {
			was := state
			state = p.still(c, v)
			if state != "" && state == was && began.Sub(made) < liveRest {
				return nil, took
			}
		}
		content, _ := c.content(v, p)
		made, took = began, time.Since(began)-v.waited
		return content, took
	})
}

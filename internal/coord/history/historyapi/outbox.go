package historyapi

import (
	"net/http"
	"slices"
	"strconv"
	"sync"
	"time"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
)

// outbox bounds the memory of the pages that are being sent. When it is full, clients that have stopped reading lose their
// connections. If that is not enough, new pages are cut short, so slow clients cannot lock others out.
type outbox struct {
	budget   int
	patience time.Duration // without progress, after which a response may be dropped

	mu      sync.Mutex // guards the rest, and the responses' share and movedAt
	used    int
	holders []*response
}

// response is one page on its way.
type response struct {
	outbox    *outbox
	w         http.ResponseWriter
	mediaType string
	body      []byte

	share   int       // of the outbox
	movedAt time.Time // when the client last accepted data; zero before sending
	dropped bool
}

// isCrowded reports whether the largest page would not fit, even after dropping stalled clients.
func (o *outbox) isCrowded() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.used > 0 && o.used+pageBytes > o.budget && !slices.ContainsFunc(o.holders, (*response).isStalled)
}

// isStalled needs the outbox's mu.
func (r *response) isStalled() bool {
	return !r.movedAt.IsZero() && time.Since(r.movedAt) >= r.outbox.patience
}

// fit shortens an unredacted page to what may be sent now, and reserves that.
func (r *response) fit(p *change.Page) error {
	for _, limit := range [...]int{pageBytes, smallPageBytes} {
		if size := cut(p, limit, r.mediaType); size <= smallPageBytes || r.reserve(size) {
			return nil
		}
	}
	return historywire.Errorf(historywire.CodeBusy, "too much history is being sent to other clients; try again later, or use another server")
}

// cut keeps the first transactions that fit into limit, and at least one. It returns their estimated size.
func cut(p *change.Page, limit int, mediaType string) (size int) {
	for i := range p.Transactions {
		next := estimate(&p.Transactions[i], mediaType)
		if i > 0 && size+next > limit {
			p.Transactions, p.Through = p.Transactions[:i], p.Transactions[i].Zxid-1
			break
		}
		size += next
	}
	return size
}

// estimate is roughly the encoded size of a transaction.
func estimate(t *change.Transaction, mediaType string) int {
	fixed := 400 // of a header or an image
	if mediaType == historywire.BinaryType {
		fixed = 32
	}
	size := fixed
	for i := range t.Changes {
		c := &t.Changes[i]
		size += len(c.Path)
		for _, n := range [...]*change.Node{c.Before, c.After} {
			if n != nil {
				size += fixed + len(n.Data) + 64*max(len(n.ACL)-1, 0)
			}
		}
	}
	return size
}

// reserve takes a share of the outbox. An empty outbox admits any size.
func (r *response) reserve(size int) bool {
	o := r.outbox
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, h := range slices.Clone(o.holders) {
		if o.used+size > o.budget && h.isStalled() {
			h.dropped = true
			h.setShare(0)
			_ = http.NewResponseController(h.w).SetWriteDeadline(time.Now()) // its Write returns, and the page is freed
		}
	}
	if o.used > 0 && o.used+size > o.budget {
		return false
	}
	r.setShare(size)
	return true
}

// setShare needs the outbox's mu.
func (r *response) setShare(size int) {
	o := r.outbox
	if r.share == 0 && size > 0 {
		o.holders = append(o.holders, r)
	} else if r.share > 0 && size == 0 {
		o.holders = slices.DeleteFunc(o.holders, func(h *response) bool { return h == r })
	}
	o.used += size - r.share
	r.share = size
}

// encode makes the body, and corrects the reservation to its real size.
func (r *response) encode(p *change.Page) (err error) {
	if r.body, err = historywire.EncodePage(p, r.mediaType); err != nil {
		return err
	}
	size := cap(r.body)
	if size <= 2*smallPageBytes {
		size = 0
	}
	r.outbox.mu.Lock()
	defer r.outbox.mu.Unlock()
	r.setShare(size)
	return nil
}

// send writes the body. Its length is declared, so a client notices if it is dropped.
func (r *response) send() {
	r.w.Header().Set("Content-Type", r.mediaType)
	r.w.Header().Set("Content-Length", strconv.Itoa(len(r.body)))
	for chunk := range slices.Chunk(r.body, sendChunk) {
		if !r.moved() {
			return
		}
		if _, err := r.w.Write(chunk); err != nil {
			return
		}
	}
}

// moved notes progress and extends the deadline, unless the response was dropped.
func (r *response) moved() bool {
	r.outbox.mu.Lock()
	defer r.outbox.mu.Unlock()
	if !r.dropped {
		r.movedAt = time.Now()
		_ = http.NewResponseController(r.w).SetWriteDeadline(r.movedAt.Add(sendTimeout)) // else the server's own timeout applies
	}
	return !r.dropped
}

func (r *response) release() {
	r.outbox.mu.Lock()
	defer r.outbox.mu.Unlock()
	r.setShare(0)
}

package history

import (
	"context"
	"iter"

	"gopherwood/history/change"
	"gopherwood/internal/coord/history/historywire"
	"gopherwood/zk"
)

// Feed yields every selected change after from, once and in order, and waits for more. Pages without transactions are
// yielded too, some seconds apart at most, so that a saved cursor keeps up when nothing matches. The cursor after a
// page is Cursor{page.Ensemble, page.Through}; that after one of its transactions has the transaction's zxid.
//
// It changes servers as needed, and retries for as long as all are down. It ends only with an error: the context's, a
// *change.ResetError, a *GapError, ErrOtherEnsemble, ErrFuture, or the servers' refusal. While a server that might fill
// a gap is down, it waits for Options.Timeout before it reports the gap.
func (c *Client) Feed(ctx context.Context, f change.Filter, from Cursor) iter.Seq2[change.Page, error] {
	return func(yield func(change.Page, error) bool) {
		err := zk.ValidatePath(f.Path)
		if err == nil {
			err = c.pin(from.Ensemble)
		}
		r := reader{c: c, yield: yield, query: historywire.Query{Filter: f, After: from.Zxid, HasAfter: true, Wait: feedWait}}
		for err == nil && !r.stopped {
			retry := retrier{c: c, forever: true}
			err = retry.do(ctx, func() error { return r.advance(ctx) })
		}
		if err != nil {
			yield(change.Page{}, err)
		}
	}
}

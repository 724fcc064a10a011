package client

import (
	"context"
	"errors"

	"gopherwood/internal/ark/common/wire"
)

// Lookup is one query of a batch, and what [Client.Ask] would return for it.
type Lookup struct {
	Query  wire.Query // see wire.Query.IsLookup
	Result *wire.QueryResult
	Err    error
}

var errBatchLength = errors.New("the metadata server's response has the wrong number of results")

// LookupAll sends queries with one request for each wire.MaxBatch.
func (c *Client) LookupAll(ctx context.Context, all []Lookup) {
	dir := within(ctx)
	for i := range all {
		all[i].Query.Within = dir
	}
	err := c.beforeQuery(ctx)
	for len(all) > 0 {
		batch := make([]*Lookup, min(len(all), wire.MaxBatch))
		for i := range batch {
			batch[i], all[i].Err = &all[i], err
		}
		if all = all[len(batch):]; err == nil { // otherwise each batch would wait out the same outage
			err = c.askBatch(ctx, batch)
		}
	}
}

// askBatch sends one request. If that fails, it returns the error of all lookups.
func (c *Client) askBatch(ctx context.Context, batch []*Lookup) error {
	ctx, cancel := c.opContext(ctx)
	defer cancel()
	q, answer := &wire.LookupsRequest{FileSystem: c.Cluster().ID, Queries: make([]*wire.Query, len(batch))}, &wire.LookupsResponse{}
	for i, l := range batch {
		l.Query.POSIX, l.Query.Shares, q.Queries[i] = true, true, &l.Query
	}
	c.holds.noteRequest()
	err := c.identity.check()
	if err == nil {
		err = c.router.Lookup(ctx, wire.KindLookups, q, answer)
	}
	if err == nil && len(answer.Results) != len(batch) {
		err = errBatchLength
	}
	for i, l := range batch {
		if l.Err = err; err == nil {
			l.Result, l.Err = &answer.Results[i], mapError(answer.Results[i].Error)
		}
	}
	return err
}

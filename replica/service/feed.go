package service

import (
	"context"
	"hash/crc64"
	"iter"

	"github.com/fxamacker/cbor/v2"
)

const opFeed = "feed.read"

// Cursor is a place in the feed. It is valid on every member, and may be stored. The zero value is the beginning.
type Cursor string

// Change is an event of the feed. Cursor is the place after it.
type Change[E any] struct {
	Cursor Cursor `json:"cursor"`
	Event  E      `json:"event"`
}

// Watch yields the events after a cursor, each once and in order, and waits for more. A Client continues on another
// member if its own fails. Watch ends after it has yielded an error: ErrGap, or another as soon as ctx has ended.
func (d *Definition[S, E]) Watch(ctx context.Context, conn Conn, after Cursor) iter.Seq2[Change[E], error] {
	return func(yield func(Change[E], error) bool) {
		for at := after; ; {
			page, _, err := invoke[[]Change[E]](ctx, conn, request{op: d.operations[opFeed]}, at)
			if err != nil {
				yield(Change[E]{Cursor: at}, err)
				return
			}
			for _, c := range page {
				if ctx.Err() != nil {
					yield(Change[E]{Cursor: at}, ctx.Err())
					return
				}
				at = c.Cursor
				if !yield(c, nil) {
					return
				}
			}
		}
	}
}

// feed has the latest events. It is part of the replicated state, so all members have the same.
type feed struct {
	Dropped uint64 // the number of events before Events
	Sum     uint64 // of those
	Events  []event
	Bytes   int
}

type event struct {
	_    struct{} `cbor:",toarray"`
	Sum  uint64   // of all events up to this one, which tells this history from one that a restore has undone
	Data cbor.RawMessage
}

var sumTable = crc64.MakeTable(crc64.ECMA)

// sum returns the checksum after so many of Events.
func (f *feed) sum(events int) uint64 {
	if events == 0 {
		return f.Sum
	}
	return f.Events[events-1].Sum
}

// after returns the place after so many of Events. It is written like an ID: the number of events, and their checksum.
func (f *feed) after(events int) Cursor {
	return Cursor(ID{Term: f.Dropped + uint64(events), Number: f.sum(events)}.String())
}

func (f *feed) add(data []byte) {
	f.Events = append(f.Events, event{Sum: crc64.Update(f.sum(len(f.Events)), sumTable, data), Data: data})
	f.Bytes += len(data)
	for len(f.Events) > MaxFeedEvents || len(f.Events) > 1 && f.Bytes > MaxFeedBytes {
		f.Dropped, f.Sum, f.Bytes = f.Dropped+1, f.Events[0].Sum, f.Bytes-len(f.Events[0].Data)
		f.Events[0] = event{}
		f.Events = f.Events[1:]
	}
}

// page returns the next events after the first so many, which must have a checksum.
func (f *feed) page(events, sum uint64) ([]Change[cbor.RawMessage], error) {
	first := events - f.Dropped // it wraps around for a dropped event
	if first > uint64(len(f.Events)) || f.sum(int(first)) != sum {
		return nil, ErrGap
	}
	page := []Change[cbor.RawMessage]{}
	for i, bytes := int(first), 0; i < len(f.Events) && len(page) < pageEvents && bytes < pageBytes; i++ {
		page = append(page, Change[cbor.RawMessage]{f.after(i + 1), f.Events[i].Data})
		bytes += len(f.Events[i].Data)
	}
	return page, nil
}

// serveFeed reports a gap, or that there are no events, only when this member is known to be current.
func (s *Service) serveFeed(ctx context.Context, r request) (reply, error) {
	var cursor string
	_ = strict.Unmarshal(r.argument, &cursor) // it is canonical
	at, err := parseID(cursor)
	if err != nil {
		return reply{}, err
	}
	var page []Change[cbor.RawMessage]
	s.await(ctx, &s.m.emitted, feedWait, func() bool {
		page, err = s.m.Feed.page(at.Term, at.Number)
		return len(page) > 0 || err != nil
	})
	if len(page) > 0 {
		return replyOf(page, nil), nil
	}
	if err := s.sync(ctx); err != nil {
		return reply{}, err
	}
	return s.m.read(func() reply { return replyOf(s.m.Feed.page(at.Term, at.Number)) })
}

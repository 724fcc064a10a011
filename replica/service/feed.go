package service

import (
	"context"
	"hash/crc64"
	"iter"
	"time"

	"github.com/fxamacker/cbor/v2"
)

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
			page, _, err := invoke[[]Change[E]](ctx, conn, request{op: d.feed}, at)
			if err != nil {
				yield(Change[E]{Cursor: at}, err)
				return
			}
			for _, c := range page {
				if at = c.Cursor; !yield(c, nil) {
					return
				}
			}
		}
	}
}

// feed has the latest events. It is part of the replicated state, so all members have the same.
type feed struct {
	Start  Cursor // before the first of Events
	Events []event
	Bytes  int
}

type event struct {
	_    struct{} `cbor:",toarray"`
	Sum  uint64
	Data cbor.RawMessage
}

var sumTable = crc64.MakeTable(crc64.ECMA)

// after returns the place after so many of Events.
func (f *feed) after(events int) Cursor {
	if events == 0 {
		return f.Start
	}
	return Cursor{Number: f.Start.Number + uint64(events), Sum: f.Events[events-1].Sum}
}

func (f *feed) end() Cursor { return f.after(len(f.Events)) }

func (f *feed) add(data []byte) {
	f.Events = append(f.Events, event{Sum: crc64.Update(f.end().Sum, sumTable, data), Data: data})
	f.Bytes += len(data)
	for len(f.Events) > MaxFeedEvents || len(f.Events) > 1 && f.Bytes > MaxFeedBytes {
		f.Start, f.Bytes = f.after(1), f.Bytes-len(f.Events[0].Data)
		f.Events[0] = event{}
		f.Events = f.Events[1:]
	}
}

// readFeed returns the next events after a cursor, and a channel that is closed when there are more.
func (m *machine) readFeed(after Cursor) ([]Change[cbor.RawMessage], <-chan struct{}, error) {
	m.mu.RLock()
	defer m.mu.RUnlock()
	f, page := &m.Feed, []Change[cbor.RawMessage]{}
	first := after.Number - f.Start.Number // it wraps around for a dropped event
	if m.broken || first > uint64(len(f.Events)) || f.after(int(first)) != after {
		return nil, nil, ErrGap
	}
	for i, bytes := int(first), 0; i < len(f.Events) && len(page) < pageEvents && bytes < pageBytes; i++ {
		page = append(page, Change[cbor.RawMessage]{f.after(i + 1), f.Events[i].Data})
		bytes += len(f.Events[i].Data)
	}
	return page, m.emitted, nil
}

// serveFeed reports a gap, or that there are no events, only when this member is known to be current.
func (s *Service) serveFeed(ctx context.Context, r request) (reply, error) {
	var after Cursor
	if err := strict.Unmarshal(r.argument, &after); err != nil {
		return reply{}, invalid("%v", err)
	}
	page, more, gap := s.m.readFeed(after)
	if len(page) == 0 && gap == nil && s.await(ctx, more, time.After(feedWait)) {
		page, _, gap = s.m.readFeed(after)
	}
	if len(page) == 0 {
		if err := s.sync(ctx); err != nil {
			return reply{}, err
		}
		page, _, gap = s.m.readFeed(after)
	}
	answer := replyOf(page, gap)
	s.m.mu.RLock()
	defer s.m.mu.RUnlock()
	answer.position = s.m.Last
	return answer, nil
}

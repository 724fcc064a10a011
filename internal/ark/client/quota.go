package client

import (
	"context"
	"math"

	"gopherwood/internal/ark/common/wire"
)

// Data go to the storage servers without the metadata servers, so a writer keeps to quotas itself. Replies tell it the room that is
// left, of which it uses up to wire.QuotaStep before it reports its length and asks again. Data that a program has written are never
// refused later.

// allow records the room in a reply, in which the file had a length. nil is unlimited.
func (f *File) allow(length int64, room *int64) {
	if room == nil {
		f.allowed.Store(math.MaxInt64)
	} else {
		f.allowed.Store(length + min(*room, wire.QuotaStep))
	}
}

// WillReplace lets a new file without a name also use the room of the file that it is to replace. Linking it checks the
// quotas again.
func (f *File) WillReplace(length int64) {
	if f.firstRoom != nil {
		f.credit.Store(*f.firstRoom + min(length, math.MaxInt64-*f.firstRoom))
	}
}

// Allows reports whether Admit would succeed without asking.
func (f *File) Allows(end int64) bool { return end <= f.allowed.Load() || end <= f.credit.Load() }

// Admit precedes a write up to an offset, and returns ErrQuota if that does not fit. It may call sync, which must report all that
// has been written.
func (f *File) Admit(ctx context.Context, end int64, sync func(context.Context) error) error {
	for synced := false; !f.Allows(end); synced = true {
		r, err := f.c.Ask(ctx, &wire.Query{Inode: f.id, Room: true})
		if err != nil {
			return err
		}
		switch f.allow(r.Attr.Length, r.Room); {
		case r.Room == nil || f.Allows(end):
			return nil
		case end-r.Attr.Length > *r.Room:
			return ErrQuota
		case synced: // this one write is larger than a step
			return nil
		}
		if err := sync(ctx); err != nil {
			return err
		}
	}
	return nil
}

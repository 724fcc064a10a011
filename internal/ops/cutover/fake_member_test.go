package cutover

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"gopherwood/internal/member"
	"gopherwood/internal/migration/preflight"
	"gopherwood/internal/ops/adminserver"
)

// fakeMember is one Gopherwood server.
type fakeMember struct {
	w          *world
	number     uint64
	down       bool
	neverVotes bool
	lagging    bool // it has not applied the last writes, nor /back
}

func (m *fakeMember) votes() bool {
	return m.w.joining && !m.neverVotes && !time.Now().Before(m.w.votesAt)
}

func (m *fakeMember) Status(ctx context.Context) (s *adminserver.Migration, err error) {
	err = m.w.call(ctx, fmt.Sprint("member ", m.number), func(fault) error {
		if m.down {
			return errors.New("connection refused")
		}
		s = m.w.status()
		s.Number, s.Client, s.Votes = m.number, fmt.Sprintf("new%d:2181", m.number-250), m.votes()
		if m.lagging {
			s.State = "leading"
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (m *fakeMember) Backup(ctx context.Context, out io.Writer) error {
	return m.w.call(ctx, fmt.Sprint("backup ", m.number), func(fault) error {
		if m.lagging || m.w.state != "returned" {
			m.w.violate("exported from member %d, whose state is not final", m.number)
		}
		_, err := out.Write(m.w.backup)
		return err
	})
}

func (w *world) Members() ([]Member, error) {
	return w.list(context.Background(), "members", func(*fakeMember) bool { return true })
}

func (w *world) Connected(context.Context) ([]uint64, error) { return nil, nil }

func (m *fakeMember) Preflight(context.Context, url.Values) (*preflight.Report, error) {
	return nil, nil
}

func (w *world) Inspect(context.Context, member.Line, time.Duration) (Inspection, error) {
	return Inspection{}, nil
}

func (w *world) Access(context.Context, []string) (Access, error) { return Access{}, nil }

func (w *world) list(ctx context.Context, name string, keep func(*fakeMember) bool) (members []Member, err error) {
	err = w.call(ctx, name, func(fault) error {
		for _, m := range w.members {
			if keep(m) {
				members = append(members, m)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return members, nil
}

package cutover

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"time"

	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/migration/preflight"
	"gopherwood/internal/engine/offline"
)

var usualSettings = preflight.Settings{MaxBuffer: 1<<20 - 1, MinSessionMs: 4000, MaxSessionMs: 40000, MaxPerIP: 60, InitMs: 20000}

// fakeMember is one Gopherwood server. The first one leads.
type fakeMember struct {
	w          *world
	number     uint64
	down       bool
	hidden     bool // it runs, but its admin port can't be reached
	neverVotes bool
	lagging    bool // it has not applied the last transaction
	noPort     bool // advertise=none
	settings   preflight.Settings
	slowCheck  time.Duration
}

func (m *fakeMember) id() uint64 { return m.number - 250 }

func (m *fakeMember) votes() bool {
	return m.w.joining && !m.neverVotes && !time.Now().Before(m.w.votesAt)
}

func (m *fakeMember) Status(ctx context.Context) (s *adminserver.Migration, err error) {
	err = m.w.call(ctx, fmt.Sprint("member ", m.number), func(fault) error {
		if m.down || m.hidden {
			return errors.New("connection refused")
		}
		s = m.w.status()
		s.ID, s.Number, s.Votes, s.Leads = m.id(), m.number, m.votes(), s.Leads && m.id() == 1
		if s.State == "leading" {
			s.Number = 0
		}
		if !m.noPort {
			s.Client = fmt.Sprintf("new%d:2181", m.id())
		}
		if m.lagging {
			s.Zxid = hex(m.w.zxid - 1)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return s, nil
}

func (m *fakeMember) Backup(ctx context.Context, out io.Writer) error {
	var backup []byte
	err := m.w.call(ctx, fmt.Sprint("backup ", m.number), func(fault) error {
		if m.lagging {
			m.w.violate("a backup from member %d, which lags", m.number)
		}
		if backup = backupAt(m.w.t, m.w.zxid); m.w.truncated {
			backup = backup[:len(backup)-3]
		}
		return nil
	})
	if err == nil {
		_, err = out.Write(backup)
	}
	return err
}

func (m *fakeMember) Preflight(ctx context.Context, query url.Values) (*preflight.Report, error) {
	r := &preflight.Report{Server: m.id(), Settings: m.settings}
	return r, m.w.call(ctx, fmt.Sprint("preflight ", m.number), func(fault) error {
		m.w.wait(ctx, m.slowCheck)
		switch {
		case query.Get("method") != "reconfig":
		case !m.w.joining:
			return errWrongState
		case m.w.firewall:
			r.Findings = []preflight.Finding{{Severity: preflight.Error, Text: "ZooKeeper can't connect\x1b[2J\nhere", Remedy: "open the firewall"}}
		}
		return nil
	})
}

func (w *world) Members() (members []Member, _ error) {
	for _, m := range w.members {
		members = append(members, m)
	}
	return members, nil
}

func (w *world) Connected(ctx context.Context) (ids []uint64, err error) {
	err = w.call(ctx, "status of the members", func(fault) error {
		for _, m := range w.members {
			if !m.down {
				ids = append(ids, m.id())
			}
		}
		return nil
	})
	return ids, err
}

func (w *world) Check() error { return w.backupErr }

func (w *world) Save(write func(io.Writer) error) (string, error) {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return "", err
	}
	if _, err := offline.VerifyBackup(&b); err != nil {
		return "", err
	}
	return "a.backup", w.call(context.Background(), "save", func(fault) error {
		w.change("a backup")
		w.backups = append(w.backups, w.zxid)
		return nil
	})
}

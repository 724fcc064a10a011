package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"gopherwood/internal/platform/adminhttp"
	"gopherwood/replica"
	"gopherwood/replica/admin"
)

// Member is one that has answered with its status.
type Member struct {
	Client *admin.Client
	Status *admin.Status
}

// Backup writes a backup from one of the members to w. It tries followers first, to spare the leader. If none can make a
// complete one it fails, unless allowStale is set: then it takes the state of the member that has applied most.
func Backup(ctx context.Context, members []Member, allowStale bool, w io.Writer) (info replica.BackupInfo, err error) {
	if members, err = rank(members); err != nil {
		return info, err
	}
	to := &adminhttp.TrackingWriter{To: w} // once it has begun, no other member can be tried
	for i, m := range members {
		if m.Status.Leader == 0 && (i > 0 || allowStale) {
			break // one wait for an election is enough
		}
		if info, err = m.Client.Backup(ctx, to); err == nil && !info.Complete {
			return info, fmt.Errorf("%s does not confirm its backups with a quorum; upgrade the servers", m.Client.Addr)
		}
		if err == nil || to.Began || ctx.Err() != nil {
			return info, err
		}
	}
	if !allowStale {
		return info, err
	}
	newest := slices.MaxFunc(members, func(a, b Member) int { return cmp.Compare(a.Status.Applied, b.Status.Applied) })
	info, err = newest.Client.BackupStale(ctx, w)
	info.Stale = true
	return info, err
}

// rank orders the members by how well they serve as the source.
func rank(members []Member) ([]Member, error) {
	ensemble := ""
	for _, m := range members {
		if ensemble = cmp.Or(ensemble, m.Status.Ensemble); m.Status.Ensemble != "" && m.Status.Ensemble != ensemble {
			return nil, errors.New(`the servers belong to different ensembles; list only one ensemble's servers in --admin ("gopherwood cluster doctor" shows them)`)
		}
	}
	cost := func(s *admin.Status) int {
		switch {
		case s.Ensemble == "":
			return 4
		case s.Leader == 0, s.Stalled, s.Restoring:
			return 3
		case s.Role == "follower" && s.Phase == replica.Running.String() && !s.DiskFull && len(s.DeletedFiles) == 0:
			return 0
		case s.Leads:
			return 1
		}
		return 2
	}
	return slices.SortedStableFunc(slices.Values(members), func(a, b Member) int { return cmp.Compare(cost(a.Status), cost(b.Status)) }), nil
}

package admin

import (
	"context"
	"time"

	"gopherwood/ark"
)

// CountExpiring returns how many files and directories have been in the trash for longer than a retention.
func CountExpiring(ctx context.Context, trash ark.Trash, retention time.Duration) (int64, error) {
	count := func(since time.Time) (files int64, err error) {
		all, _, err := trash.Removals(ctx, ark.TrashFilter{Since: since})
		for _, r := range all {
			files += r.Files
		}
		return files, err
	}
	all, err := count(time.Time{})
	if err != nil || retention == 0 {
		return all, err
	}
	kept, err := count(time.Now().Add(-retention))
	return max(0, all-kept), err
}

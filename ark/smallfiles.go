package ark

import (
	"cmp"
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/metadata/namespace"
)

// MovedFiles is the result of [Admin.MoveSmallFiles].
type MovedFiles struct {
	Files      int64 `json:"files"`
	Bytes      int64 `json:"bytes"`
	InlineSize int64 `json:"inline_size"` // up to which files were left in the metadata
}

// MoveSmallFiles moves the data of the files that exceed [Settings.InlineSize] from the metadata to the storage
// servers. The files stay in use, and keep their attributes. It leaves out the trash, and may miss files that are
// renamed meanwhile. After an error it returns what it has moved, and can be called again.
func (a Admin) MoveSmallFiles(ctx context.Context) (MovedFiles, error) {
	e, err := a.Configure(ctx, Change{DryRun: true}) // unlike the status, it needs the role admin
	if err != nil {
		return MovedFiles{}, err
	}
	limit := e.Settings.InlineSize
	var files, bytes atomic.Int64
	linked := make(map[namespace.Inode]bool) // files with several names that have been seen
	moves, ctx := errgroup.WithContext(ctx)
	moves.SetLimit(smallFilesAtOnce)
	err = a.c.walk(ctx, "/", namespace.Root, func(name string, file *namespace.Attr) error {
		if !file.Inline || file.Length <= limit || linked[file.ID] {
			return nil
		}
		if file.Nlink > 1 {
			linked[file.ID] = true
		}
		moves.Go(func() error {
			switch _, err := a.c.core.MoveInline(ctx, file.ID); {
			case err == nil:
				files.Add(1)
				bytes.Add(file.Length)
			case !isGone(err):
				return pathError("move", name, err)
			}
			return nil
		})
		return nil
	})
	err = cmp.Or(moves.Wait(), err)
	return MovedFiles{files.Load(), bytes.Load(), limit}, err
}

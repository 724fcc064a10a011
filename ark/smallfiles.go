package ark

import (
	"cmp"
	"context"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"gopherwood/internal/ark/client"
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
	m := &smallFileMover{core: a.c.core, limit: e.Settings.InlineSize, linked: make(map[namespace.Inode]bool)}
	m.moves, ctx = errgroup.WithContext(ctx)
	m.moves.SetLimit(smallFilesAtOnce)
	err = a.c.walk(ctx, "/", namespace.Root, func(name string, a *namespace.Attr) error {
		if a.Inline && a.Length > m.limit && !m.linked[a.ID] {
			m.start(ctx, name, *a)
		}
		return nil
	})
	err = cmp.Or(m.moves.Wait(), err)
	return MovedFiles{m.files.Load(), m.bytes.Load(), m.limit}, err
}

type smallFileMover struct {
	core         *client.Client
	limit        int64
	moves        *errgroup.Group
	files, bytes atomic.Int64
	linked       map[namespace.Inode]bool // files with several names that have been seen
}

func (m *smallFileMover) start(ctx context.Context, name string, a namespace.Attr) {
	if a.Nlink > 1 {
		m.linked[a.ID] = true
	}
	m.moves.Go(func() error {
		switch _, err := m.core.MoveInline(ctx, a.ID); {
		case err == nil:
			m.files.Add(1)
			m.bytes.Add(a.Length)
		case !isGone(err):
			return pathError("move", name, err)
		}
		return nil
	})
}

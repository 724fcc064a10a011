package ark

import (
	"context"
	"errors"
	"io/fs"
	"math"
	"path"

	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/unixmode"
	"gopherwood/internal/ark/wire"
)

// restoreAccess decides into which directories a user may restore. It looks up each one once.
type restoreAccess struct {
	c    *Client
	user unixmode.User
	dirs map[string]dirAccess
}

// dirAccess is what a user may do in a directory. A missing one is writable if they may make it.
type dirAccess struct{ searchable, writable bool }

// newRestoreAccess returns nil for root and administrators, who may restore anywhere.
func newRestoreAccess(ctx context.Context, t Trash) (*restoreAccess, error) {
	q, page := t.request("/"), &wire.TrashPage{}
	q.After.Seq = math.MaxInt64
	if err := t.c.core.Read(ctx, wire.KindTrash, q, page); err != nil || page.Privileged {
		return nil, err
	}
	user := unixmode.Process()
	user.UID = q.UID
	return &restoreAccess{t.c, user, make(map[string]dirAccess)}, nil
}

// permits reports whether an entry may be restored at a path. A user can always undo their own removal.
func (a *restoreAccess) permits(ctx context.Context, p *pending, to string) (bool, error) {
	if a == nil || to == p.path && p.by != nil && p.by.UID == a.user.UID {
		return true, nil
	}
	dir, err := a.of(ctx, path.Dir(to))
	return dir.writable, err
}

func (a *restoreAccess) of(ctx context.Context, dir string) (access dirAccess, err error) {
	if known, ok := a.dirs[dir]; ok {
		return known, nil
	}
	if dir != "/" {
		if access, err = a.of(ctx, path.Dir(dir)); err != nil || !access.searchable {
			return access, err
		}
	}
	switch r, err := a.c.core.Ask(ctx, &wire.Query{Path: dir, Special: true, NoFollow: true}); {
	case errors.Is(err, fs.ErrNotExist), err == nil && r.Attr.Kind != namespace.Dir:
		access.searchable = false
	case err != nil:
		return dirAccess{}, err
	default:
		access = a.in(&r.Attr)
	}
	a.dirs[dir] = access
	return access, nil
}

func (a *restoreAccess) in(dir *namespace.Attr) dirAccess {
	mode := dir.Mode | 0o700 // its owner could change it
	may := func(need uint32) bool { return a.user.May(need, mode, dir.UID, dir.GID) }
	return dirAccess{may(unixmode.Search), may(unixmode.Search | unixmode.Write)}
}

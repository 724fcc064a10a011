package historyview

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"gopherwood/client"
	"gopherwood/history"
	"gopherwood/history/change"
	"gopherwood/zk"
)

// Past reads the tree as of one zxid, with the user's paths.
type Past struct {
	view  *View
	at    *history.View
	asked change.Moment
}

// At returns the tree as of m. The view needs a session.
func (v *View) At(ctx context.Context, m change.Moment) (*Past, error) {
	at, err := v.history.At(ctx, v.conn, m)
	return &Past{v, at, m}, err
}

// Get returns a znode's data and Stat.
func (p *Past) Get(ctx context.Context, path string) ([]byte, zk.Stat, error) {
	data, stat, err := p.at.Get(ctx, p.view.whole(path))
	return data, stat, p.explain("get", path, err)
}

// Stat returns a znode's Stat.
func (p *Past) Stat(ctx context.Context, path string) (zk.Stat, error) {
	stat, err := p.at.Stat(ctx, p.view.whole(path))
	return stat, p.explain("stat", path, err)
}

// Names returns the sorted names of a znode's children.
func (p *Past) Names(ctx context.Context, path string) ([]string, error) {
	names, _, err := p.at.Children(ctx, p.view.whole(path))
	return names, p.explain("ls", path, err)
}

// List returns a znode's children, or the znode and all its descendants, sorted by Path. That is only the name unless
// the listing is recursive. The Stat and the descendants of an entry that is Denied are unknown.
func (p *Past) List(ctx context.Context, path string, recursive bool) ([]client.Entry, error) {
	read, name := p.at.Describe, zk.Base
	if recursive {
		read, name = p.at.Subtree, p.view.local
	}
	all, err := read(ctx, p.view.whole(path))
	if err != nil {
		return nil, p.explain("ls", path, err)
	}
	var entries []client.Entry
	for _, e := range all {
		denied := errors.Is(e.Err, history.ErrWithheld)
		entries = append(entries, client.Entry{Path: name(e.Path), Stat: e.Stat, Denied: denied})
	}
	slices.SortFunc(entries, func(a, b client.Entry) int { return strings.Compare(a.Path, b.Path) })
	return entries, nil
}

// explain names the user's path and the zxid if the znode did not exist.
func (p *Past) explain(op, path string, err error) error {
	if errors.Is(err, zk.ErrNoNode) {
		return fmt.Errorf("%w at %s", &client.Error{Op: op, Path: path, Cause: zk.ErrNoNode}, pointText(p.at.Zxid(), p.asked))
	}
	return err
}

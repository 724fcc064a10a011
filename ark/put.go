package ark

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"

	"gopherwood/internal/ark/chain"
	"gopherwood/internal/ark/namespace"
	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// place gives a draft that is written its name and, unless set is nil, its attributes.
func (c *Client) place(ctx context.Context, a *namespace.Attr, name string, length int64, set *namespace.Update) error {
	if err := ctx.Err(); err != nil { // the cancellation may be why the input ended
		return err
	}
	cmd := &wire.Command{Do: wire.Place, Inode: a.ID, Path: clean(name), Length: length}
	if set != nil {
		cmd.Set, cmd.Level = set, topology.LevelIntegrity
	}
	_, err := c.do(ctx, cmd)
	return err
}

// WriteFile makes a file with these data, in place of one that is there: whole, or not at all. Whoever reads the old
// one goes on with it.
func (c *Client) WriteFile(ctx context.Context, name string, data []byte) error {
	err := c.writeFile(ctx, name, data, func() bool { return true })
	if errors.Is(err, ErrSession) || errors.Is(err, errRelocate) { // there is nothing of it, and all data are here
		err = c.writeFile(ctx, name, data, lastAttempt)
	}
	return err
}

func lastAttempt() bool { return false }

func (c *Client) writeFile(ctx context.Context, name string, data []byte, restart func() bool) error {
	a, err := c.draft(ctx)
	if err != nil {
		return pathError("write", name, err)
	}
	err = c.writeDraft(ctx, &a, restart, func(ctx context.Context) error {
		if size := int(a.Layout.ChunkBytes); len(data) == 0 || len(data) > size {
			return c.file(name, a, true).WriteRanges(ctx, wholeChunks(data, size))
		}
		return c.write(ctx, &a, 0, chain.Change{Whole: true, Data: data}, 0)
	})
	if err == nil {
		err = c.place(ctx, &a, name, int64(len(data)), nil)
	}
	if err != nil {
		c.abandon(ctx, &a)
	}
	return pathError("write", name, err)
}

// abandon gives up a file that has got no name, or its data would stay as long as the session.
func (c *Client) abandon(ctx context.Context, a *namespace.Attr) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abandonTime)
	defer cancel()
	_, _ = c.do(ctx, &wire.Command{Do: wire.Close, Inode: a.ID}) // if not they go with that
}

func wholeChunks(data []byte, size int) (all []Range) {
	for off := 0; off < len(data); off += size {
		all = append(all, Range{Offset: int64(off), Data: data[off:min(off+size, len(data))]})
	}
	return all
}

// Put is WriteFile for data of any length. It returns how many there were.
func (c *Client) Put(ctx context.Context, name string, r io.Reader) (int64, error) {
	return c.PutWith(ctx, name, r, Attributes{})
}

// PutWith is like Put, and publishes the file atomically with its attributes. Anything but permission bits needs
// [Client.SupportsAttributes].
func (c *Client) PutWith(ctx context.Context, name string, r io.Reader, attrs Attributes) (int64, error) {
	input := &replay{r: r}
	n, err := c.put(ctx, name, input, attrs, input.pin)
	if errors.Is(err, errRelocate) {
		input.rewind()
		return c.put(ctx, name, input, attrs, lastAttempt)
	}
	return n, err
}

func (c *Client) put(ctx context.Context, name string, r io.Reader, attrs Attributes, restart func() bool) (n int64, err error) {
	a, set, err := c.draftWith(ctx, attrs)
	if err != nil {
		return 0, pathError("write", name, err)
	}
	err = c.writeDraft(ctx, &a, restart, func(ctx context.Context) (err error) {
		f := c.file(name, a, true)
		f.ctx = ctx
		n, err = f.ReadFrom(r)
		return cmp.Or(err, f.out.flush())
	})
	if err == nil {
		err = c.place(ctx, &a, name, n, set)
	}
	if err != nil {
		c.abandon(ctx, &a)
	}
	var known *fs.PathError
	if errors.As(err, &known) {
		return n, err
	}
	return n, pathError("write", name, err)
}

// draftWith returns a draft, and the attributes that remain to be set when it is placed.
func (c *Client) draftWith(ctx context.Context, attrs Attributes) (namespace.Attr, *namespace.Update, error) {
	set := attrs.update()
	supported, err := c.SupportsAttributes(ctx)
	switch {
	case err != nil:
		return namespace.Attr{}, nil, err
	case supported || set == nil:
		a, err := c.draft(ctx)
		return a, set, err
	case *set != (namespace.Update{Mode: set.Mode}) || *set.Mode > uint32(fs.ModePerm):
		return namespace.Attr{}, nil, ErrUpgradeNeeded
	case *set.Mode == mode(0):
		a, err := c.draft(ctx)
		return a, nil, err
	}
	// At the initial level a file keeps the permissions of its draft.
	d, err := c.do(ctx, &wire.Command{Do: wire.Draft, Count: 1, Mode: *set.Mode})
	if err != nil {
		return namespace.Attr{}, nil, err
	}
	return d.Files[0], nil, nil
}

// Get writes all data of a file to w, and describes the file that it has read. It stops when ctx ends.
func (c *Client) Get(ctx context.Context, name string, w io.Writer) (fs.FileInfo, error) {
	f, err := c.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	f.ctx = ctx
	if _, err := f.WriteTo(w); err != nil {
		return nil, err
	}
	return f.Stat()
}

// ReadFile returns all data of a file.
func (c *Client) ReadFile(ctx context.Context, name string) ([]byte, error) {
	f, err := c.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	data := make([]byte, f.length.Load())
	n, err := f.read(ctx, data, 0)
	return data[:n], pathError("read", name, err)
}

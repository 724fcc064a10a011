package ark

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"sync"
	"time"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/chain"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
	"gopherwood/internal/platform/concurrent"
)

// WriteFile atomically creates or replaces the named file with data. Readers that have the old file open continue to
// see its contents. A new file has mode 0666 before the umask; a replacement keeps the permissions and the owner.
func (c *Client) WriteFile(ctx context.Context, name string, data []byte) error {
	err := c.writeFile(ctx, name, data, func() bool { return true })
	if errors.Is(err, ErrSession) || errors.Is(err, errRelocate) { // nothing was published, and data can be sent again
		err = c.writeFile(ctx, name, data, lastAttempt)
	}
	return err
}

func lastAttempt() bool { return false }

func (c *Client) writeFile(ctx context.Context, name string, data []byte, restart func() bool) error {
	err := c.publish(ctx, name, nil, restart, func(ctx context.Context, temp *client.File) (int64, error) {
		length := int64(len(data))
		if size := int(temp.ChunkBytes()); len(data) == 0 || len(data) > size {
			return length, c.file(name, temp, readWrite).WriteRanges(ctx, wholeChunks(data, size))
		}
		return length, temp.Write(ctx, 0, chain.Change{Whole: true, Data: data})
	})
	return pathError("write", name, err)
}

func wholeChunks(data []byte, size int) (all []Range) {
	for off := 0; off < len(data); off += size {
		all = append(all, Range{Offset: int64(off), Data: data[off:min(off+size, len(data))]})
	}
	return all
}

// Put is like WriteFile, but streams the data from r. It returns the number of bytes written.
func (c *Client) Put(ctx context.Context, name string, r io.Reader) (int64, error) {
	return c.PutWith(ctx, name, r, Attributes{})
}

// PutWith is like Put, but also sets attributes, atomically with the data.
func (c *Client) PutWith(ctx context.Context, name string, r io.Reader, attrs Attributes) (int64, error) {
	return c.PutSparse(ctx, name, r, nil, attrs)
}

// PutSparse is like PutWith, but r has only the data of the extents of s, and the rest of the file becomes holes.
// If s is nil, r has the whole file.
func (c *Client) PutSparse(ctx context.Context, name string, r io.Reader, s *Sparse, attrs Attributes) (int64, error) {
	input := &replay{r: r}
	n, err := c.put(ctx, name, input, s, attrs, input.pin)
	if errors.Is(err, errRelocate) {
		input.rewind()
		return c.put(ctx, name, input, s, attrs, lastAttempt)
	}
	return n, err
}

func (c *Client) put(
	ctx context.Context, name string, r io.Reader, s *Sparse, attrs Attributes, restart func() bool,
) (n int64, err error) {
	err = c.publish(ctx, name, attrs.update(), restart, func(ctx context.Context, temp *client.File) (int64, error) {
		f := c.file(name, temp, readWrite)
		f.SetContext(ctx)
		if s != nil { // the length is 0, because placing a file records that many bytes as written
			return 0, cmp.Or(f.fill(r, s), f.buffer.Flush())
		}
		n, err = f.ReadFrom(r)
		return n, cmp.Or(err, f.buffer.Flush())
	})
	if err == nil && s != nil {
		n = s.Size
	}
	if _, known := errors.AsType[*fs.PathError](err); known {
		return n, err
	}
	return n, pathError("write", name, err)
}

// Get copies the named file to w, and returns the attributes of the file that it read. It stops when ctx is done.
func (c *Client) Get(ctx context.Context, name string, w io.Writer) (fs.FileInfo, error) {
	f, err := c.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	f.SetContext(ctx)
	if _, err := f.WriteTo(w); err != nil {
		return nil, err
	}
	return f.Stat()
}

// ReadFile returns the contents of the named file.
func (c *Client) ReadFile(ctx context.Context, name string) ([]byte, error) {
	f, err := c.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	all := Range{Data: make([]byte, f.buffer.Attr().Length)}
	err = f.readRange(ctx, &all)
	return all.Data[:all.N], err
}

// filler writes the data of an unnamed file, and returns its length.
type filler func(context.Context, *client.File) (int64, error)

// publish has w fill an unnamed file, and then gives the file its name, if the caller may.
// Unless set has a mode or an owner, the file keeps those of one that it replaces. For restart, see writeTemp.
func (c *Client) publish(ctx context.Context, name string, set *namespace.Update, restart func() bool, w filler) error {
	cmd := &wire.Command{Op: wire.OpLinkTemp, Path: clean(name), Set: set}
	if !set.ChangesAccess() {
		cmd.Flags |= wire.KeepsAccess
	}
	if err := c.prepareCreation(ctx, cmd, filePerm); err != nil {
		return err
	}
	checked := time.Now()
	temp, err := c.core.CreateTemp(ctx)
	if err != nil {
		return err
	}
	defer temp.Release()
	length, err := c.writeTemp(ctx, temp, restart, w)
	if err == nil && time.Since(checked) > recheckAfter {
		err = c.user().Permit(ctx, cmd)
	}
	if err != nil {
		return err
	}
	cmd.Length = length
	return temp.Place(ctx, cmd)
}

// errRelocate aborts the write of an unnamed file whose chains are unsuitable, so that it can restart on other chains.
var errRelocate = errors.New("the file's chains are not writable")

// writeTemp runs write. If that takes long, and other chains are more suitable, it returns errRelocate instead of
// waiting, provided that restart reports that the data can be written again.
func (c *Client) writeTemp(parent context.Context, f *client.File, restart func() bool, write filler) (int64, error) {
	ctx, cancel := context.WithCancelCause(parent)
	defer cancel(nil)
	wait := min(relocateAfter, c.core.Timeout()/2)
	defer time.AfterFunc(wait, func() {
		for ctx.Err() == nil {
			if f.HasBetterChains() && restart() {
				cancel(errRelocate)
			}
			concurrent.Sleep(ctx, wait)
		}
	}).Stop()
	length, err := write(ctx, f)
	if err != nil && errors.Is(context.Cause(ctx), errRelocate) {
		return 0, errRelocate
	}
	return length, err
}

// replay is a reader that can be rewound as long as it has read at most replayBytes.
type replay struct {
	r   io.Reader
	err error // the error that ended r
	at  int   // in kept

	mu      sync.Mutex // guards the fields below
	kept    []byte
	dropped bool
	pinned  bool // a restart is pending, so all data is retained
}

func (r *replay) Read(p []byte) (n int, err error) {
	if r.at < len(r.kept) {
		n = copy(p, r.kept[r.at:])
		r.at += n
		return n, nil
	}
	if r.err == nil {
		n, r.err = r.r.Read(p)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.dropped = r.dropped || !r.pinned && len(r.kept)+n > replayBytes; r.dropped {
		r.kept = nil
	} else {
		r.kept = append(r.kept, p[:n]...)
	}
	r.at = len(r.kept)
	return n, r.err
}

// pin reports whether rewind will work, and if so retains the data until then. Any goroutine may call it.
func (r *replay) pin() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.pinned = !r.dropped
	return r.pinned
}

func (r *replay) rewind() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.at, r.pinned = 0, false
}

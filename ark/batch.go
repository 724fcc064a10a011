package ark

import (
	"context"
	"io"
	"io/fs"
	"path"

	"gopherwood/internal/ark/client"
	"gopherwood/internal/ark/common/wire"
)

// Result is the outcome for one file of a batch.
type Result[T any] struct {
	Value T
	Err   error
}

// FileRange is a range of the named file.
type FileRange struct {
	Name string
	Range
}

// StatFiles is [Client.Stat] for many files, with one request for each 1,024.
func (c *Client) StatFiles(ctx context.Context, names []string) []Result[fs.FileInfo] {
	lookups := make([]client.Lookup, len(names))
	for i, name := range names {
		lookups[i].Query = wire.Query{Path: clean(name), Special: true}
	}
	c.user().LookupAll(ctx, lookups, 0)
	results := make([]Result[fs.FileInfo], len(names))
	for i := range lookups {
		l := &lookups[i]
		if results[i].Err = pathError("stat", names[i], l.Err); l.Err == nil {
			results[i].Value = info{path.Base(l.Query.Path), l.Result.Attr}
		}
	}
	return results
}

// ReadFiles is [Client.ReadFile] for many files. It sends one request to the metadata servers for each 1,024 files, and
// one to each storage server for each 4 MiB.
func (c *Client) ReadFiles(ctx context.Context, names []string) []Result[[]byte] {
	ranges := convert(names, func(name string) FileRange { return FileRange{Name: name} })
	c.readNamed(ctx, ranges, func(i int, length int64) { ranges[i].Data = make([]byte, length) })
	results := make([]Result[[]byte], len(names))
	for i, r := range ranges {
		if results[i].Value = r.Data[:r.N]; r.Err != io.EOF {
			results[i].Err = r.Err
		}
	}
	return results
}

// ReadRanges reads ranges of any files, with as few requests as [Client.ReadFiles]. Each file is looked up once, during
// the call. It sets N and Err of every range, and returns the first error other than io.EOF.
func (c *Client) ReadRanges(ctx context.Context, ranges []FileRange) error {
	c.readNamed(ctx, ranges, func(int, int64) {})
	for _, r := range ranges {
		if r.Err != nil && r.Err != io.EOF {
			return r.Err
		}
	}
	return nil
}

// readNamed implements ReadRanges. It calls prepare for each range whose file was found.
func (c *Client) readNamed(ctx context.Context, ranges []FileRange, prepare func(i int, length int64)) {
	paths := convert(ranges, func(r FileRange) string { return clean(r.Name) })
	files, release := c.user().Readers(ctx, paths)
	defer release()
	reads, of := make([]client.Range, 0, len(ranges)), make([]*FileRange, 0, len(ranges))
	for i, f := range files {
		r := &ranges[i]
		if r.N, r.Err = 0, pathError("open", r.Name, f.Err); r.Err == nil && r.Offset < 0 {
			r.Err = pathError("read", r.Name, fs.ErrInvalid)
		}
		if r.Err == nil {
			prepare(i, f.File.Attr().Length)
			reads, of = append(reads, client.Range{File: f.File, Offset: r.Offset, Data: r.Data}), append(of, r)
		}
	}
	c.core.ReadRanges(ctx, reads)
	for i, r := range of {
		r.finish(reads[i].N, reads[i].Err)
		if r.Err != io.EOF {
			r.Err = pathError("read", r.Name, r.Err)
		}
	}
}

// finish takes the outcome of a read of the part of the range that the file has.
func (r *Range) finish(n int, err error) {
	r.N, r.Err = n, err
	if err == nil && n < len(r.Data) {
		r.Err = io.EOF
	}
}

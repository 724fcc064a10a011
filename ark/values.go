package ark

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"syscall"

	"gopherwood/internal/platform/concurrent"
)

// Value is a whole file in a batch, such as an entry of a key-value cache.
type Value struct {
	Name string
	Data []byte // what PutValues writes, or the buffer that GetValues fills

	Found bool  // set by GetValues
	N     int   // likewise: the length of the value, even if the buffer is too short
	Err   error // of this value; a miss is none
}

// PutValues is [Client.WriteFile] for many files at once. Each is whole or absent, whatever fails. It returns the first
// error.
func (c *Client) PutValues(ctx context.Context, values []Value) error {
	concurrent.Each(len(values), valuesAtOnce, func(i int) {
		values[i].Err = c.WriteFile(ctx, values[i].Name, values[i].Data)
	})
	return firstError(values)
}

// GetValues reads whole files into the caller's buffers, with as few requests as [Client.ReadFiles]. A value that does
// not fit gets io.ErrShortBuffer. It returns the first error.
func (c *Client) GetValues(ctx context.Context, values []Value) error {
	ranges := convert(values, func(v Value) FileRange { return FileRange{Name: v.Name} })
	c.readNamed(ctx, ranges, func(i int, length int64) {
		if values[i].N = int(length); values[i].N <= len(values[i].Data) {
			ranges[i].Data = values[i].Data[:length]
		}
	})
	for i, r := range ranges {
		v := &values[i]
		switch {
		case isMiss(r.Err):
			v.Found, v.N, v.Err = false, 0, nil
		case r.Err != nil:
			v.Found, v.N, v.Err = false, 0, r.Err
		case v.N > len(v.Data):
			v.Found, v.Err = false, pathError("read", v.Name, io.ErrShortBuffer)
		default:
			v.Found, v.Err = true, nil
		}
	}
	return firstError(values)
}

// HasValues reports which names are regular files, with one request for each 1,024. That does not count as their use.
func (c *Client) HasValues(ctx context.Context, names []string) (found []bool, err error) {
	return convert(c.StatFiles(ctx, names), func(r Result[fs.FileInfo]) bool {
		if !isMiss(r.Err) {
			err = cmp.Or(err, r.Err)
		}
		return r.Err == nil && r.Value.Mode().IsRegular()
	}), err
}

// isMiss reports whether a value is absent, or was evicted or truncated while it was being read.
func isMiss(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) || errors.Is(err, syscall.ELOOP) ||
		errors.Is(err, ErrRemoved) || errors.Is(err, io.EOF)
}

func firstError(values []Value) (err error) {
	for i := range values {
		err = cmp.Or(err, values[i].Err)
	}
	return err
}

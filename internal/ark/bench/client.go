package bench

import (
	"context"
	"io"

	"gopherwood/ark"
)

// Client is Ark's Go package as a System.
type Client struct{ Ark *ark.Client }

// Write implements System. Like a checkpoint, the file appears whole.
func (c Client) Write(ctx context.Context, name string, data io.Reader, _ int64) error {
	_, err := c.Ark.Put(ctx, name, data)
	return err
}

// Create implements System.
func (c Client) Create(ctx context.Context, name string, data []byte) error {
	return c.Ark.WriteFile(ctx, name, data)
}

// Read implements System.
func (c Client) Read(ctx context.Context, name string, to io.Writer) error {
	_, err := c.Ark.Get(ctx, name, to)
	return err
}

// Open implements System.
func (c Client) Open(ctx context.Context, name string) (io.ReaderAt, error) {
	f, err := c.Ark.Open(ctx, name)
	if err != nil {
		return nil, err
	}
	f.SetContext(ctx)
	context.AfterFunc(ctx, func() { _ = f.Close() }) // it was only read
	return f, nil
}

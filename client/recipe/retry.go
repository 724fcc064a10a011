package recipe

import (
	"context"
	"errors"
	"iter"

	"gopherwood/client"
	"gopherwood/zk"
)

// connectionLost reports whether err is a connection loss after which the client is still usable.
func connectionLost(c *client.Client, err error) bool {
	return errors.Is(err, zk.ErrConnectionLoss) && c.Err() == nil
}

// retry calls f until it ends otherwise than with such a loss. All reads in this file are repeated in that way.
func retry(c *client.Client, f func() error) error {
	for {
		if err := f(); !connectionLost(c, err) {
			return err
		}
	}
}

// ignore returns err, or nil if that has the given code.
func ignore(code zk.Code, err error) error {
	if errors.Is(err, code) {
		return nil
	}
	return err
}

// childrenOf returns a node's children, or nil if the node does not exist.
func childrenOf(ctx context.Context, c *client.Client, dir string) ([]string, error) {
	for {
		if children, _, err := c.Children(ctx, dir); !connectionLost(c, err) {
			return children, ignore(zk.ErrNoNode, err)
		}
	}
}

// watchChildren returns a node's children and a watch on them. Both are nil if the node does not exist.
func watchChildren(ctx context.Context, c *client.Client, dir string) ([]string, *client.Watch, error) {
	for {
		if children, _, w, err := c.ChildrenW(ctx, dir); !connectionLost(c, err) {
			return children, w, ignore(zk.ErrNoNode, err)
		}
	}
}

// watchDirectory is watchChildren, except that for a missing node it returns a watch on its creation.
func watchDirectory(ctx context.Context, c *client.Client, dir string) ([]string, *client.Watch, error) {
	for {
		children, w, err := watchChildren(ctx, c, dir)
		if err != nil || w != nil {
			return children, w, err
		}
		_, there, w, err := watchStat(ctx, c, dir)
		if !there {
			return nil, w, err
		}
		w.Stop() // it was created meanwhile
	}
}

// statOf is Client.Exists.
func statOf(ctx context.Context, c *client.Client, path string) (zk.Stat, bool, error) {
	for {
		if stat, there, err := c.Exists(ctx, path); !connectionLost(c, err) {
			return stat, there, err
		}
	}
}

// watchStat is Client.ExistsW.
func watchStat(ctx context.Context, c *client.Client, path string) (zk.Stat, bool, *client.Watch, error) {
	for {
		if stat, there, w, err := c.ExistsW(ctx, path); !connectionLost(c, err) {
			return stat, there, w, err
		}
	}
}

// awaitNodeChange waits until the node is deleted or changed. It returns at once if the node does not exist.
func awaitNodeChange(ctx context.Context, c *client.Client, path string) error {
	_, there, w, err := watchStat(ctx, c, path)
	if there {
		return awaitEvent(ctx, w)
	}
	if err == nil {
		w.Stop()
	}
	return err
}

// awaitEvent waits until the watch fires or ctx is done, and stops the watch.
func awaitEvent(ctx context.Context, w *client.Watch) error {
	defer w.Stop()
	select {
	case <-w.Events():
		return w.Err()
	case <-ctx.Done():
		return ctx.Err()
	}
}

// observe yields what read returns, and again whenever the watch fires that came with it. An error that comes without a
// watch ends the sequence.
func observe[T any](ctx context.Context, read func(context.Context) (T, *client.Watch, error)) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for {
			value, w, err := read(ctx)
			if w != nil {
				if !yield(value, err) {
					w.Stop()
					return
				}
				err = awaitEvent(ctx, w)
			}
			if err != nil {
				yield(*new(T), err)
				return
			}
		}
	}
}

package recipe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"

	"gopherwood/client"
	"gopherwood/zk"
)

// Codec converts between values and node data. The zero Codec uses JSON.
type Codec[T any] struct {
	Encode func(T) ([]byte, error)
	Decode func([]byte) (T, error)
}

// Text returns a Codec that stores strings unchanged.
func Text() Codec[string] {
	return Codec[string]{
		func(s string) ([]byte, error) { return []byte(s), nil },
		func(b []byte) (string, error) { return string(b), nil },
	}
}

func (c *Codec[T]) encode(v T) ([]byte, error) {
	if c.Encode == nil {
		return json.Marshal(v)
	}
	return c.Encode(v)
}

func (c *Codec[T]) decode(data []byte) (v T, err error) {
	if c.Decode == nil {
		err = json.Unmarshal(data, &v)
		return v, err
	}
	return c.Decode(data)
}

// Value is a shared value of type T, stored as the data of one node.
type Value[T any] struct {
	Client *client.Client
	Path   string
	Codec  Codec[T]
	ACL    []zk.ACL // for all created nodes; nil means unrestricted access
}

// Get returns the value, and its version for use with Set. It returns zk.ErrNoNode if the value does not exist.
func (v *Value[T]) Get(ctx context.Context) (value T, version int32, err error) {
	data, stat, err := v.Client.Get(ctx, v.Path)
	if err != nil {
		return value, 0, err
	}
	value, err = v.Codec.decode(data)
	return value, stat.Version, err
}

// Missing, passed as the version to [Value.Set], requires that the value does not exist yet.
const Missing int32 = -2

// Set replaces the value if its current version is version, and returns the new version. With client.AnyVersion it
// writes unconditionally, and creates the node if necessary. On a conflict it returns zk.ErrBadVersion, zk.ErrNoNode
// or, for [Missing], zk.ErrNodeExists.
func (v *Value[T]) Set(ctx context.Context, value T, version int32) (int32, error) {
	data, err := v.Codec.encode(value)
	if err != nil {
		return 0, err
	}
	for {
		if version != Missing {
			stat, err := v.Client.Set(ctx, v.Path, data, version)
			if version != client.AnyVersion || !errors.Is(err, zk.ErrNoNode) {
				return stat.Version, err
			}
		}
		_, err := createNode(ctx, v.Client, v.Path, data, client.CreateOptions{ACL: v.ACL}, zk.ModeContainer)
		if version == Missing || !errors.Is(err, zk.ErrNodeExists) {
			return 0, err
		}
	}
}

// Update atomically replaces the value with the result of change, and returns the new value. After a conflicting write
// it calls change again. If the value does not exist, change gets the zero value of T. After a connection loss the
// outcome may be unknown (client.OutcomeUnknown).
func (v *Value[T]) Update(ctx context.Context, change func(T) (T, error)) (T, error) {
	for {
		value, version, err := v.Get(ctx)
		if errors.Is(err, zk.ErrNoNode) {
			version, err = Missing, nil
		}
		if err == nil {
			value, err = change(value)
		}
		if err != nil {
			return value, err
		}
		_, err = v.Set(ctx, value, version)
		if errors.Is(err, zk.ErrBadVersion) || errors.Is(err, zk.ErrNoNode) || errors.Is(err, zk.ErrNodeExists) {
			continue
		}
		return value, err
	}
}

// Watch yields the current value and then each change, until ctx is done. A slow consumer may miss intermediate values,
// but always gets the latest.
//
// Watch yields zk.ErrNoNode while the value does not exist, and the Codec's error for data that cannot be decoded; it
// continues after both. Any other error ends the sequence.
func (v *Value[T]) Watch(ctx context.Context) iter.Seq2[T, error] { return observe(ctx, v.watchValue) }

// watchValue returns the current value, and a watch that fires when it may have changed.
func (v *Value[T]) watchValue(ctx context.Context) (value T, _ *client.Watch, _ error) {
	for {
		data, _, w, err := v.Client.GetW(ctx, v.Path)
		switch {
		case err == nil:
			value, err = v.Codec.decode(data)
			return value, w, err
		case connectionLost(v.Client, err):
			continue
		case !errors.Is(err, zk.ErrNoNode):
			return value, nil, err
		}
		_, there, w, err := watchStat(ctx, v.Client, v.Path)
		if !there {
			return value, w, cmp.Or(err, error(zk.ErrNoNode))
		}
		w.Stop() // it was created meanwhile
	}
}

package ark

import (
	"context"
	"io/fs"
	"slices"

	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// Node describes a file without data: a symbolic link, a FIFO, a socket, a device or a directory.
type Node struct {
	Type         fs.FileMode // as fs.FileMode.Type returns it
	Target       string      // of a symbolic link
	Major, Minor uint32      // of a device
	Attributes   Attributes  // the default mode is 0666, or 0777 for a directory, less the umask; 0777 for a link
	Replace      bool        // atomically replace an existing entry, unless it is a directory
}

// Mknod atomically creates a node with its attributes.
func (c *Client) Mknod(ctx context.Context, name string, n Node) error {
	kind := slices.Index(fileTypes[:], n.Type)
	if kind < 0 || n.Type.IsRegular() {
		return pathError("create", name, fs.ErrInvalid)
	}
	cmd := &wire.Command{
		Op: wire.OpMknod, Set: n.Attributes.update(), Replace: n.Replace,
		Node: &wire.Node{Kind: namespace.Kind(kind), Target: n.Target, Major: n.Major, Minor: n.Minor},
	}
	perm := filePerm
	if n.Type == fs.ModeDir || n.Type == fs.ModeSymlink {
		perm = dirPerm
	}
	return c.create(ctx, "create", name, cmd, perm)
}

// Symlink creates name as a symbolic link to target, which need not exist. An absolute target starts at Ark's root.
//
// A path may lead through up to 40 links; more give syscall.ELOOP. A link at the end of a path is followed by operations
// that read or edit, but replaced by Create, Put, WriteFile and Rename. ".." in a caller's path is removed lexically.
func (c *Client) Symlink(ctx context.Context, target, name string) error {
	return c.Mknod(ctx, name, Node{Type: fs.ModeSymlink, Target: target})
}

// Readlink returns the target of a symbolic link.
func (c *Client) Readlink(ctx context.Context, name string) (string, error) {
	q := &wire.Query{Path: clean(name), NoFollow: true, Special: true}
	a, err := c.user().Ask(ctx, q, 0)
	if err == nil && a.Attr.Kind != namespace.Link {
		err = fs.ErrInvalid
	}
	if err != nil {
		return "", pathError("readlink", name, err)
	}
	return a.Attr.Target, nil
}

// Link creates name as a hard link to existing, which is not followed if it is a symbolic link.
func (c *Client) Link(ctx context.Context, existing, name string) error {
	return c.change(ctx, "link", existing, &wire.Command{Op: wire.OpLink, To: clean(name), NoFollow: true})
}

// ReplaceWithLink is like Link, but atomically replaces an existing entry at name, unless it is a directory.
func (c *Client) ReplaceWithLink(ctx context.Context, existing, name string) error {
	return c.change(ctx, "link", existing, &wire.Command{Op: wire.OpLink, To: clean(name), NoFollow: true, Replace: true})
}

package state

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"gopherwood/internal/ark/common/codec"
	"gopherwood/internal/ark/common/database"
	"gopherwood/internal/ark/common/wire"
	"gopherwood/internal/ark/metadata/namespace"
)

// dumpFormat is the first snapshot format that has the namespace as a dump of its database. Those below it list the
// written ranges and then the parts of the namespace.
const dumpFormat = int(levelDatabase) + 1

// writeParts passes a namespace to write, in that form.
func writeParts(t *namespace.Tree, write func(any)) error {
	for id, r := range namespace.WrittenOf(t).All {
		write(wire.FileRange{Inode: id, Range: r})
	}
	for p := range t.Parts {
		write(p)
	}
	return t.Err()
}

// convert replaces the namespace in a database by one in that form. The snapshot may be the only copy and is about to be
// deleted, so convert reads the result back and compares the two.
func convert(db *database.DB, in codec.Reader, ranges int, log *slog.Logger) (*namespace.Tree, error) {
	b, c := namespace.NewBuilder(db), database.NewConversion(log, "the namespace")
	err := addParts(b, c, in, ranges)
	t := b.Tree()
	if err == nil {
		err = db.Flush(context.Background())
	}
	if err == nil {
		err = writeParts(t, c.ReadBack)
	}
	if err == nil {
		err = c.Verify()
	}
	if err != nil {
		t.Release()
		return nil, err
	}
	return t, nil
}

func addParts(b namespace.Builder, c *database.Conversion, in codec.Reader, ranges int) error {
	for range ranges {
		var r wire.FileRange
		if err := in.Read(&r); err != nil {
			return fmt.Errorf("a written range in a snapshot can't be read: %w", err)
		}
		c.Source(r)
		b.AddRange(r.Inode, r.Range)
	}
	for {
		var p namespace.Part
		if err := in.Read(&p); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return fmt.Errorf("a name in a snapshot can't be read: %w", err)
		}
		c.Source(p)
		b.AddPart(p)
	}
}

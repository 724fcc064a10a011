package database

import (
	"fmt"
	"log/slog"
	"time"

	"github.com/cespare/xxhash/v2"

	"gopherwood/internal/ark/common/codec"
)

// Conversion compares the records of a snapshot with those that a database has made of them, in any order and in
// constant memory. It logs its progress.
type Conversion struct {
	log            *slog.Logger
	what           string
	began, logged  time.Time
	source, result digest
	scratch        []byte
}

type digest struct{ records, sum uint64 }

// NewConversion begins the conversion of what.
func NewConversion(log *slog.Logger, what string) *Conversion {
	return &Conversion{log: log, what: what, began: time.Now(), logged: time.Now()}
}

// Source adds a record of the snapshot.
func (c *Conversion) Source(record any) { c.add(&c.source, record) }

// ReadBack adds a record that was read from the database.
func (c *Conversion) ReadBack(record any) { c.add(&c.result, record) }

func (c *Conversion) add(d *digest, record any) {
	c.scratch = codec.Append(c.scratch[:0], record)
	d.records, d.sum = d.records+1, d.sum+xxhash.Sum64(c.scratch)
	if time.Since(c.logged) >= progressEvery {
		c.logged = time.Now()
		c.log.Info("converting "+c.what+" to a database", "copied", c.source.records, "verified", c.result.records)
	}
}

// Verify returns an error unless the records are the same.
func (c *Conversion) Verify() error {
	if c.source != c.result {
		return fmt.Errorf("%s differs from its snapshot after the conversion to a database (%d records, and %d read back); the snapshot is kept: check the disk, and report this as a bug",
			c.what, c.source.records, c.result.records)
	}
	c.log.Info("converted "+c.what+" to a database, and verified it", "records", c.source.records, "took", time.Since(c.began).Round(time.Millisecond))
	return nil
}

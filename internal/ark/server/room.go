package server

import (
	"errors"
	"time"

	"gopherwood/internal/ark/storage/chunkstore"
)

// roomTimeout is how long a start waits for a disk's answer to checkRoom. One that hangs is checked when it is opened.
const roomTimeout = 2 * time.Second

// checkRoom returns an error if a disk is too full to be converted. It runs before the metadata is, so that the previous
// version still starts afterward.
func checkRoom(cfg *Config) (err error) {
	results := make(chan error, len(cfg.Disks))
	for _, dir := range cfg.Disks {
		go func() { results <- chunkstore.CheckRoom(cfg.Env.fs(dir), dir) }()
	}
	late := time.After(roomTimeout)
	for range cfg.Disks {
		select {
		case one := <-results:
			err = errors.Join(err, one)
		case <-late:
			return err
		}
	}
	return err
}

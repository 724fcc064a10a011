package recovery

import (
	"errors"
	"io"

	"gopherwood/internal/engine/datadir"
	"gopherwood/internal/engine/offline"
)

// Service is how a service describes itself to this package. One that is not described has its state passed through
// unchanged. Snapshot files and the data of early releases do not name their service, so each function is offered any
// data, and must recognize its own.
type Service struct {
	// Database is the entry of a data directory that holds the service's database, or "".
	Database string
	// Restore, if not nil, adapts the configuration of a restore, and fills in the summary while that runs.
	Restore func(*offline.RestoreConfig, *Summary)
	// Describe, if not nil, fills in the summary of a backup from the beginning of its state.
	Describe func(state io.Reader, s *Summary)
	// Recover replaces offline.Recover. It returns ErrOtherService if the survivor is not the service's.
	Recover func(o *Options, from datadir.Survivor, c offline.RestoreConfig, r *Report) error
}

// ErrOtherService says that data is not of the service that was asked to handle it.
var ErrOtherService = errors.New("the data belongs to a different service")

// recoverFrom lets the survivor's service build the new directory.
func (o *Options) recoverFrom(from datadir.Survivor, c offline.RestoreConfig, report *Report) error {
	for _, s := range o.Services {
		c.LeftBehind = noteLeftBehind(&report.LeftBehind)
		if err := s.Recover(o, from, c, report); !errors.Is(err, ErrOtherService) {
			return err
		}
	}
	c.LeftBehind = noteLeftBehind(&report.LeftBehind)
	return offline.Recover(from.Dir, c, nil)
}

// databases returns the Database of each service that has one.
func (o *Options) databases() (names []string) {
	for _, s := range o.Services {
		if s.Database != "" {
			names = append(names, s.Database)
		}
	}
	return names
}

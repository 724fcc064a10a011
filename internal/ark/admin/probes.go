package admin

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	"gopherwood/internal/ark/masters"
	"gopherwood/internal/ark/server"
	"gopherwood/internal/ark/topology"
)

func probe(check func() error) http.HandlerFunc {
	return func(w http.ResponseWriter, _ *http.Request) {
		if err := check(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintln(w, "ok")
	}
}

var errStarting = errors.New("starting: opening the disks, or waiting for a quorum of the metadata servers")

func alive(s *server.Server) error {
	if s.Storage() == nil {
		return cmp.Or(s.Err(), errStarting)
	}
	return s.Err()
}

// ready says why the next server of a rolling restart should wait. A failed disk beside working ones is no reason, as
// waiting does not help.
func ready(s *server.Server) error {
	disks := s.Storage()
	if err := alive(s); err != nil || disks == nil {
		return cmp.Or(err, errStarting)
	}
	f, stats := s.Fleet(), disks.Stats()
	working, behind := 0, 0
	for i, d := range stats.Disks {
		if d.State.Bad != "" {
			continue
		}
		working++
		if f.InUse(topology.SlotOf(s.Config().ID, uint8(i))) {
			behind += max(d.Replicas, 1) - d.Serving // they may not have been opened yet
		}
	}
	switch {
	case working == 0:
		return errors.New("no healthy disk")
	case stats.HeartbeatAge > masters.SilentAfter:
		return errors.New("no metadata leader responds")
	case len(f.Tables) == 0:
		return errors.New("the cluster is waiting for more servers")
	case behind > 0:
		return fmt.Errorf("%d replicas are not up to date", behind)
	}
	return nil
}

package masters

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"gopherwood/internal/ark/topology"
	"gopherwood/internal/ark/wire"
)

// TestBootstrapWithLateServer: a storage-only server completes the number of servers before the metadata server has reported.
func TestBootstrapWithLateServer(t *testing.T) {
	for _, level := range []uint16{topology.MaxLevel, topology.LevelElastic} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			_, link := startMaster(t)
			var beats []*wire.Heartbeat
			join := func(id, level uint16) {
				me, done := &topology.Server{ID: id, Addr: fmt.Sprint("127.0.0.1:", id), Level: level, Disks: []uint64{0}}, &wire.Result{}
				_, err := link.Call(t.Context(), wire.KindCommand, &wire.Command{Op: wire.OpRegisterServer, Server: me}, nil, done, nil)
				must(t, err)
				beats = append(beats, &wire.Heartbeat{Server: id, Level: level, Disks: []wire.DiskState{{Disk: done.Disks[0]}}})
			}
			await := func(holds func(*wire.Status) bool) *wire.Status {
				for end := time.Now().Add(time.Minute); ; time.Sleep(10 * time.Millisecond) {
					for _, beat := range beats {
						code(t, link, wire.KindHeartbeat, beat)
					}
					s := &wire.Status{}
					_, err := link.Call(t.Context(), wire.KindStatus, nil, nil, s, nil)
					if err == nil && holds(s) {
						return s
					}
					if time.Now().After(end) {
						t.Fatalf("timed out: %+v, %v", s, err)
					}
				}
			}
			hasChains := func(s *wire.Status) bool { return len(s.Cluster.Chains) > 0 }

			await(func(s *wire.Status) bool { return s.Cluster.ID != 0 })
			join(2, topology.MaxLevel)
			if s := await(func(s *wire.Status) bool { return hasChains(s) || strings.Contains(s.Waits, "servers [1]") }); hasChains(s) {
				t.Fatalf("chains were created at feature level %d", s.Cluster.Level)
			}
			join(1, level)
			got := await(hasChains).Cluster
			if newest := level == topology.MaxLevel; (got.Level == topology.MaxLevel) != newest || (got.Policy.TrashMs > 0) != newest {
				t.Errorf("the cluster has feature level %d and a trash of %d ms", got.Level, got.Policy.TrashMs)
			}
		})
	}
}

package masters

import (
	"testing"

	"gopherwood/internal/ark/common/topology"
	"gopherwood/internal/ark/common/wire"
)

func TestSpaceOf(t *testing.T) {
	type disks = []wire.DiskState
	small, large := wire.DiskState{Free: ReserveBytes + 60, Used: 30}, wire.DiskState{Free: ReserveBytes + 600, Used: 30}
	for name, tt := range map[string]struct {
		servers  []disks // nil: not heard from
		draining bool    // the first server's disk
		want     wire.Space
	}{
		"no disks":                    {servers: []disks{nil}},
		"one server":                  {servers: []disks{{small, large}}, want: wire.Space{Total: 720, Free: 660}},
		"the fullest server decides":  {servers: []disks{{large}, {small}, {large}}, want: wire.Space{Total: 90, Free: 60}},
		"more servers than replicas":  {servers: []disks{{large}, {large}, {large}, {large}}, want: wire.Space{Total: 840, Free: 800}},
		"a disk is into its reserve":  {servers: []disks{{{Free: 1, Used: 30}}, {large}, {large}}, want: wire.Space{Total: 30}},
		"a silent server, a bad disk": {servers: []disks{nil, {small}, {small}, {small, {Free: 1 << 40, Bad: "failed"}}}, want: wire.Space{Total: 90, Free: 60}},
		"a draining disk":             {servers: []disks{{large}, {small}, {small}, {small}}, draining: true, want: wire.Space{Total: 90, Free: 60}},
	} {
		f, heard := topology.Cluster{Policy: topology.Policy{Copies: 3}}, map[uint16]*serverReport{}
		for i, d := range tt.servers {
			if f.Servers = append(f.Servers, topology.Server{ID: uint16(i + 1)}); d != nil {
				heard[uint16(i+1)] = &serverReport{disks: d}
			}
		}
		if tt.draining {
			f.Servers[0].Usage = []topology.Usage{{Mode: topology.Draining}}
		}
		if got := spaceOf(&f, heard, &rooms{}); got != tt.want {
			t.Errorf("%s: %+v, want %+v", name, got, tt.want)
		}
	}
}

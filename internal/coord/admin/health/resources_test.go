package health

import (
	"testing"

	"gopherwood/internal/cluster/doctor"
	"gopherwood/internal/coord/admin/adminserver"
	"gopherwood/internal/coord/admission"
	"gopherwood/internal/coord/server"
)

func TestMemory(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		status admission.MemoryStatus
		want   []finding
	}{
		"no limit": {admission.MemoryStatus{Data: 500 * mib}, nil},
		"ample":    {admission.MemoryStatus{Data: 79 * mib, DataLimit: 100 * mib, Lowest: 3}, nil},
		"high":     {admission.MemoryStatus{Data: 80 * mib, DataLimit: 100 * mib, Lowest: 3}, []finding{{"warning", 0, "take 80 MiB; at 100 MiB, the memory limit of server 3", "gopherwood du"}}},
		"full":     {admission.MemoryStatus{Data: 100 * mib, DataLimit: 100 * mib, Lowest: 3}, []finding{{"error", 0, "server 3 allows 100 MiB, so writes that add data are refused", "delete znodes"}}},
		"short":    {admission.MemoryStatus{Data: 5 * mib, DataLimit: 100 * mib, Lowest: 3, Short: 2}, []finding{{"error", 0, "server 2 is near its memory limit with 5 MiB", "raise its memory limit"}}},
	} {
		r := &doctor.Report{Healthy: true}
		for _, asked := range []uint16{1, 2} { // what two servers report is one finding
			checkResources(r, adminserver.Resources{Memory: c.status}, asked)
		}
		expect(t, name, r, c.want...)
	}
}

func TestConnectionLimits(t *testing.T) {
	for name, c := range map[string]struct {
		limits server.ConnectionLimits
		want   []finding
	}{
		"room":        {server.ConnectionLimits{Open: 89, Max: 100, Refused: 7}, nil},
		"nearly full": {server.ConnectionLimits{Open: 90, Max: 100}, []finding{{"warning", 2, "nearly full: 90 of 100", "maxCnxns"}}},
		"full":        {server.ConnectionLimits{Open: 100, Max: 100, Full: true}, []finding{{"error", 2, "its client port is full", "maxCnxns"}}},
		"was full":    {server.ConnectionLimits{Open: 1, Max: 100, Full: true}, []finding{{"warning", 2, "was full in the last minute", "maxCnxns"}}},
		"one address": {server.ConnectionLimits{Open: 60, Max: 100, MaxPerIP: 60, Crowded: "10.0.0.7\x1b"}, []finding{{"warning", 2, "from 10.0.0.7\uFFFD in the last minute, at the limit of 60", "maxClientCnxns"}}},
	} {
		r := &doctor.Report{Healthy: true}
		checkResources(r, adminserver.Resources{Connections: c.limits}, 2)
		expect(t, name, r, c.want...)
	}
}

func TestUnusedLogDir(t *testing.T) {
	r := &doctor.Report{Healthy: true}
	checkResources(r, adminserver.Resources{DataDir: "/data", UnusedLogDir: "/log disk"}, 2)
	expect(t, "unused", r, finding{"warning", 2, "still in dataDir", "cluster move-log --data-dir /data --to '/log disk'"})
}

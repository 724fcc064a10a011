package metarecovery

import (
	"strings"
	"testing"

	"gopherwood/internal/ark/metadata/state"
	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
)

func TestRestoreNamesArk(t *testing.T) {
	machine := state.MachineName
	text := recovery.DescribeRestore(recovery.Options{}, &recovery.Summary{BackupInfo: offline.BackupInfo{Machine: machine}})
	if !strings.Contains(text, "Ark") || strings.Contains(text, machine) || strings.Contains(text, "database") {
		t.Error(text)
	}
}

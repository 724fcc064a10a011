package clustercmd

import (
	"encoding/json"
	"testing"

	"gopherwood/internal/cluster/recovery"
	"gopherwood/internal/engine/offline"
	numbers "gopherwood/internal/platform/member"
)

// TestServerZeroInJSON: programs read the number that people know server 0 by.
func TestServerZeroInJSON(t *testing.T) {
	zero := numbers.Inside(0)
	b, err := json.Marshal(jsonBackup{&recovery.Summary{BackupInfo: offline.BackupInfo{Server: zero}}, numbers.Number(zero)})
	var got struct{ Server *int }
	if err != nil || json.Unmarshal(b, &got) != nil || got.Server == nil || *got.Server != 0 {
		t.Errorf("%s, %v", b, err)
	}
}

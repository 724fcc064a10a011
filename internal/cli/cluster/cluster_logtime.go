package cluster

import (
	"context"
	"time"

	"gopherwood/internal/ops/adminserver"
)

// examineLogTime checks the time that writes get, as the leader sees it, or else the first member that reports it.
func examineLogTime(ctx context.Context, report *checkup) {
	var answer adminserver.LogTime
	askOne(ctx, report, adminserver.LogTimePath, "the log's time", &answer)
	report.LogTime(time.Duration(answer.AheadMs) * time.Millisecond)
}

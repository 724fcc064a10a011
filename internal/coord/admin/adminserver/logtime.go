package adminserver

// LogTimePath is where the admin port answers with a LogTime.
const LogTimePath = "/logtime"

// LogTime says how far the stamps of new writes are ahead of the clock; 0 if they are right.
type LogTime struct {
	AheadMs int64 `json:"ahead_ms"`
}

// LogTimeOf looks at a server.
func LogTimeOf(o *Operator) LogTime { return LogTime{AheadMs: o.srv.LogTime().Ahead().Milliseconds()} }

func logTimeSample(aheadMs int64) sample {
	return sample{"log_time_ahead_ms", aheadMs, gauge, "How far the time that new writes get is ahead of the clock, after a wrong clock. 0 once that is corrected."}
}

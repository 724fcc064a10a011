package tree

// Stamp is the time that t gives to the changes of a command.
//
// It is the leader's clock, which steps back after it was wrong. The log's time would stand still instead.
func Stamp(t *Tree, env Env) int64 {
	if !lacksClock(t.level) && env.ClockMs != 0 {
		return env.ClockMs
	}
	return env.TimeMs
}

// clock measures the age of stamps across steps back. It is zero until the next command after the tree has taken on
// stamps from elsewhere.
//
// Every stamp in the tree that is clearly later than latestMs was given before steppedMs, whatever it says.
type clock struct {
	latestMs  int64 // the highest stamp since steppedMs
	steppedMs int64 // the first stamp after the last step back
}

// stepsAt reports whether a stamp is a step back, or the first.
func (c clock) stepsAt(nowMs int64) bool { return c.latestMs == 0 || nowMs < c.latestMs-maxSkewMs }

// at is the clock after a command with the stamp nowMs.
func (c clock) at(nowMs int64) clock {
	if c.stepsAt(nowMs) {
		return clock{latestMs: nowMs, steppedMs: nowMs}
	}
	return clock{latestMs: max(c.latestMs, nowMs), steppedMs: c.steppedMs}
}

// age is how much time has passed at least since a stamp was given. A stamp in the future counts from the last step back.
func (c clock) age(stampMs, nowMs int64) int64 {
	if c.latestMs != 0 && stampMs > max(nowMs, c.latestMs)+maxSkewMs {
		return nowMs - c.steppedMs
	}
	return nowMs - stampMs
}

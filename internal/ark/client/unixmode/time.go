package unixmode

import "time"

// maxSeconds is the furthest from 1970 that a time is stored; it is over 100 million years.
const maxSeconds = 1 << 52

// SplitTime returns a time as Ark stores it: milliseconds since 1970, and nanoseconds after those.
func SplitTime(t time.Time) (ms int64, ns uint32) {
	ns = uint32(t.Nanosecond())
	return max(-maxSeconds, min(t.Unix(), maxSeconds))*1000 + int64(ns/1e6), ns % 1e6
}

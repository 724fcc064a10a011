// Package metrics counts and measures: latencies, sizes, who asks for what most, which requests were slow.
//
//	Latency           a histogram of durations, in fixed memory
//	Sizes, Spread     last and extremes; extremes, sum and quantiles
//	Namespaces        a Spread for each namespace
//	Summary, Sample   what is shown of them, under a name
//	Stage             a part of a write's way
//	Talkers           the heaviest clients, paths and operations of very many (Sketch)
//	SlowLog           requests that took long, for the log
//
// Whoever measures adds without waiting for anybody; any goroutine reads. The package knows no server.
package metrics

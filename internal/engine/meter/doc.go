// Package meter measures a replica: the latency of its commands, the progress of its start, and how its followers keep
// up. The runtime reports the events, and nothing here acts on them.
package meter

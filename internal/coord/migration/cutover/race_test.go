//go:build race

package cutover

// faultStride leaves one of the nine faults at each call, a different one from call to call. The run without the race
// detector has them all.
const faultStride = 9

package member

import "strconv"

// Stateful sets number their pods from 0, and so do people who write server.0. Inside, 0 is nobody's: there server 0 is
// 65535. Configurations, /zookeeper/config, logs, metrics and commands have the number that people know.

// MaxNumber is the highest number that a server can have in a configuration. The lowest is 0.
const MaxNumber = 65534

// zero is server 0 inside.
const zero = MaxNumber + 1

// Inside is the number by which raft, the members' messages and package replica know a server.
func Inside(number uint64) uint16 {
	if number == 0 {
		return zero
	}
	return uint16(number)
}

// Number is the number that people know a server by.
func Number(inside uint16) uint64 {
	if inside == zero {
		return 0
	}
	return uint64(inside)
}

// Numbers is Number for several.
func Numbers(inside []uint16) []uint64 {
	all := make([]uint64, 0, len(inside))
	for _, id := range inside {
		all = append(all, Number(id))
	}
	return all
}

// ParseNumber reads a server's number as people write it.
func ParseNumber(text string) (number uint64, ok bool) {
	n, err := strconv.ParseUint(text, 10, 64)
	return n, err == nil && n <= MaxNumber
}

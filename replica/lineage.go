package replica

// The ID of an ensemble that was restored or recovered says which ensembles it replaces:
//
//	| family: 18 bits | time since 2026, in units of 64 ms: 35 bits | random: 10 bits | 0 |
//
// The family is the top of the original ensemble's ID, which is odd. Every member has the ID and every handshake carries
// it, also those of older versions, so all members can fence all predecessors without further state.
const (
	familyShift  = 46
	stampShift   = 11
	stampUnitMs  = 64
	stampEpochMs = 1_767_225_600_000
	maxStamp     = 1<<(familyShift-stampShift) - 1
)

// successorOf returns the ID of an ensemble that replaces old. It is later than old whatever the clock says.
func successorOf(old uint64, nowMs int64, random uint64) uint64 {
	stamp := min(max(uint64(max(0, nowMs-stampEpochMs)/stampUnitMs), stampOf(old)+1), maxStamp)
	return old>>familyShift<<familyShift | stamp<<stampShift | random&(1<<stampShift-2)
}

// replaces reports whether ensemble a was rebuilt from the same original as b, and later. Between two that were rebuilt
// at the same time, as by one playbook on every server, the random bits decide.
func replaces(a, b uint64) bool {
	return a>>familyShift == b>>familyShift && stampOf(a) != 0 && (stampOf(b) == 0 || a > b)
}

func stampOf(id uint64) uint64 {
	if id&1 != 0 {
		return 0
	}
	return id >> stampShift & maxStamp
}

package lineage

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

// Successor returns the ID of an ensemble that replaces old. It is later than old whatever the clock says.
func Successor(old uint64, nowMs int64, random uint64) uint64 {
	stamp := min(max(uint64(max(0, nowMs-stampEpochMs)/stampUnitMs), stampOf(old)+1), maxStamp)
	return old>>familyShift<<familyShift | stamp<<stampShift | random&(1<<stampShift-2)
}

// Replaces reports whether ensemble a was rebuilt from the same original as b, and later. Between two that were rebuilt
// at the same time, as by one playbook on every server, the random bits decide.
func Replaces(a, b uint64) bool {
	return related(a, b) && IsRebuilt(a) && (!IsRebuilt(b) || a > b)
}

// IsRebuilt reports whether a restore or a recovery has made the ensemble.
func IsRebuilt(id uint64) bool { return stampOf(id) != 0 }

// RebuiltAtMs is when that was, by the clock of the machine that ran the command.
func RebuiltAtMs(id uint64) int64 { return stampEpochMs + int64(stampOf(id))*stampUnitMs }

// Outlives reports whether something that happened at that time was after the ensemble had been rebuilt.
func Outlives(timeMs int64, rebuilt uint64) bool { return timeMs > RebuiltAtMs(rebuilt)+clockSlackMs }

func related(a, b uint64) bool { return a>>familyShift == b>>familyShift }

func stampOf(id uint64) uint64 {
	if id&1 != 0 {
		return 0
	}
	return id >> stampShift & maxStamp
}

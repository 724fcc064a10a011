package tree

import "gopherwood/zk"

// Effect is what an operation of a write does to its znode. It selects the fields of its Op, and so its encoding, the
// permission that it needs, its line in the audit log, and its charge to quotas and memory.
type Effect uint8

// The effects, with the fields of their Ops.
const (
	NoEffect Effect = iota // the code is no operation of a client's write
	Creates                // Path, Data, ACL and Mode; for zk.OpCreateTTL also TTL
	Deletes                // Path and Version, which for zk.OpRemoveRecursive is the limit of nodes, unsigned
	SetsData               // Path, Data and Version
	SetsACL                // Path, ACL and Version
	Checks                 // Path and Version
)

// EffectOf classifies an operation.
func EffectOf(code zk.OpCode) Effect {
	switch code {
	case zk.OpCreate, zk.OpCreate2, zk.OpCreateContainer, zk.OpCreateTTL, zk.OpCreateIfNotExists:
		return Creates
	case zk.OpDelete, zk.OpRemoveRecursive:
		return Deletes
	case zk.OpSetData:
		return SetsData
	case zk.OpSetACL:
		return SetsACL
	case zk.OpCheck, zk.OpCheckNotExists:
		return Checks
	}
	return NoEffect
}

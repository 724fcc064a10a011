package tree

// IsStable reports whether data that Get has returned stay unchanged after the read lock is released, for as long as
// the caller refers to them. A large value has an allocation of its own, which is never reused.
func IsStable(data []byte) bool { return len(data) > maxSlotted }

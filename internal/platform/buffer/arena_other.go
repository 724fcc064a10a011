//go:build !linux

package buffer

func allocateHuge() *[arenaBytes]byte { return nil }

func populate([]byte) {}

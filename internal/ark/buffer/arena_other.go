//go:build !linux

package buffer

func mapHuge() *[arenaBytes]byte { return nil }

func populate([]byte) {}

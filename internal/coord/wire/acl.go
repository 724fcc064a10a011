package wire

import (
	"slices"
	"strings"

	"gopherwood/zk"
)

// PermLetters are the letters of the permissions, in the order in which ZooKeeper prints them.
const PermLetters = "cdrwa"

// PermOf returns the permission that a letter stands for, or 0.
func PermOf(letter byte) zk.Perms {
	if i := strings.IndexByte(PermLetters, letter); i >= 0 {
		return [...]zk.Perms{zk.PermCreate, zk.PermDelete, zk.PermRead, zk.PermWrite, zk.PermAdmin}[i]
	}
	return 0
}

// PermText formats permissions as letters, such as cdrwa.
func PermText(p zk.Perms) string {
	return string(slices.DeleteFunc([]byte(PermLetters), func(letter byte) bool { return p&PermOf(letter) == 0 }))
}

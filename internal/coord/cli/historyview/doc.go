// Package historyview carries out the shell's commands history, diff and undo, and prints their results as text or JSON.
// Package history does the reading and writing; package shell has the flags.
//
// Paths in arguments and output are relative to the connect string's chroot. Package history sees the whole tree's.
package historyview

// Package unixmode converts between fs.FileMode and the notations of Unix: the bits of chmod(2), and the text of ls -l.
// It also converts times to the form in which Ark stores them.
package unixmode

import "io/fs"

// special has the bits above the permissions. ls shows each in place of an execute bit.
var special = [...]struct {
	mode              fs.FileMode
	bit               uint32
	column            int
	executable, plain byte
}{
	{fs.ModeSetuid, 0o4000, 3, 's', 'S'},
	{fs.ModeSetgid, 0o2000, 6, 's', 'S'},
	{fs.ModeSticky, 0o1000, 9, 't', 'T'},
}

// Bits returns the permission, setuid, setgid and sticky bits of m.
func Bits(m fs.FileMode) uint32 {
	bits := uint32(m.Perm())
	for _, s := range special {
		if m&s.mode != 0 {
			bits |= s.bit
		}
	}
	return bits
}

// FromBits is the inverse of Bits.
func FromBits(bits uint32) fs.FileMode {
	m := fs.FileMode(bits).Perm()
	for _, s := range special {
		if bits&s.bit != 0 {
			m |= s.mode
		}
	}
	return m
}

// String formats m as ls -l does.
func String(m fs.FileMode) string {
	text := []byte(m.Perm().String())
	text[0], _ = describe(m)
	for _, s := range special {
		switch {
		case m&s.mode == 0:
		case text[s.column] == 'x':
			text[s.column] = s.executable
		default:
			text[s.column] = s.plain
		}
	}
	return string(text)
}

// TypeName returns the type of m in a word.
func TypeName(m fs.FileMode) string {
	_, name := describe(m)
	return name
}

func describe(m fs.FileMode) (letter byte, name string) {
	switch m.Type() {
	case 0:
		return '-', "file"
	case fs.ModeDir:
		return 'd', "directory"
	case fs.ModeSymlink:
		return 'l', "symlink"
	case fs.ModeNamedPipe:
		return 'p', "fifo"
	case fs.ModeSocket:
		return 's', "socket"
	case fs.ModeDevice | fs.ModeCharDevice:
		return 'c', "char-device"
	case fs.ModeDevice:
		return 'b', "block-device"
	}
	return '?', "unknown"
}

package unixmode

// WithoutPrivileges clears the setuid and setgid bits, as a write or a chown does.
func WithoutPrivileges(mode uint32) uint32 {
	const setuid, setgid, groupExecute = 0o4000, 0o2000, 0o010
	if mode&groupExecute != 0 {
		mode &^= setgid
	}
	return mode &^ setuid
}

package adminlookup

const (
	// maxProbes bounds the addresses that one lookup tries.
	maxProbes = 128
	// idDigits is the length of an ensemble's ID, in hexadecimal.
	idDigits = 16
)

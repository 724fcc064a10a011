package adminlookup

const (
	// maxProbes bounds the addresses that one lookup tries.
	maxProbes = 128
	// maxAnswerBytes bounds the answer to the session check.
	maxAnswerBytes = 4 << 10
)

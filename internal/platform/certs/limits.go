package certs

import "time"

const (
	// maxFileBytes bounds a file of certificates or keys. One with all authorities of the web's has some 250 KB.
	maxFileBytes = 4 << 20
	// maxPasswordBytes bounds a file that holds a password.
	maxPasswordBytes = 64 << 10
	// WatchInterval is how often the files are looked at (a stat of each).
	WatchInterval = time.Second
	// vetAgain is the time between attempts to use files that a Vet has refused: the other servers may have caught up.
	vetAgain = 5 * time.Second
	// keyIDBytes is how much of a hash identifies a key.
	keyIDBytes = 16
	// expirySoon: a certificate or a CA that ends within it is reported, and logged every expiryWarnEvery.
	expirySoon      = 14 * 24 * time.Hour
	expiryWarnEvery = 24 * time.Hour
	// maxExpiries bounds the certificates that are reported of one source, maxProblems those that are named as problems, and
	// maxNameBytes their subjects and file names there.
	maxExpiries  = 256
	maxProblems  = 8
	maxNameBytes = 256
)

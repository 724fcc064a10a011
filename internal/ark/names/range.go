package names

// Range is the bytes of a file from Start up to, but not including, End.
type Range struct {
	_          struct{} `cbor:",toarray"`
	Start, End int64
}

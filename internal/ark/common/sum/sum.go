// Package sum computes the end-to-end checksums of data (CRC-32C). The writer computes them, and they travel with the
// data.
//
// Data are divided into pages and parts, counted from the beginning of their chunk. A disk stores the checksums of
// parts. Checksums of adjacent ranges can be combined without reading the data again.
package sum

import "hash/crc32"

const (
	// PageBytes is the smallest read from a disk.
	PageBytes = 4 << 10
	// PartBytes is how many bytes of a chunk one stored checksum covers.
	PartBytes = 64 << 10
	// PartPages is how many pages a part has.
	PartPages = PartBytes / PageBytes
)

const polynomial = 0x82f63b78 // Castagnoli, bit-reversed

var (
	table  = crc32.MakeTable(crc32.Castagnoli)
	powers = powersOfX()
	page   = newShiftTable(PageBytes)
	part   = newShiftTable(PartBytes)
)

// Of returns the checksum of data.
func Of(data []byte) uint32 { return crc32.Checksum(data, table) }

// Pages returns the checksums of data at an offset of a chunk, split at the chunk's page boundaries.
func Pages(offset int64, data []byte) []uint32 {
	sums := make([]uint32, 0, len(data)/PageBytes+2)
	for len(data) > 0 {
		n := min(len(data), int(PageBytes-offset%PageBytes))
		sums = append(sums, Of(data[:n]))
		data, offset = data[n:], offset+int64(n)
	}
	return sums
}

// All returns the checksum of n bytes at an offset, given their Pages.
func All(offset int64, n int, pages []uint32) uint32 {
	var all uint32
	for _, s := range pages {
		k := min(n, int(PageBytes-offset%PageBytes))
		all = Join(all, s, k)
		n, offset = n-k, offset+int64(k)
	}
	return all
}

// Parts returns the checksums of n bytes at an offset, split at the chunk's part boundaries, given their Pages.
func Parts(offset int64, n int, pages []uint32) []uint32 {
	sums := make([]uint32, 0, n/PartBytes+2)
	for n > 0 {
		k := min(n, int(PartBytes-offset%PartBytes))
		count := int((offset+int64(k)+PageBytes-1)/PageBytes - offset/PageBytes)
		sums = append(sums, All(offset, k, pages[:count]))
		n, offset, pages = n-k, offset+int64(k), pages[count:]
	}
	return sums
}

// Join returns the checksum of two adjacent ranges, given their checksums and the length n of the second.
func Join(first, second uint32, n int) uint32 {
	switch n {
	case PageBytes:
		return page.apply(first) ^ second
	case PartBytes:
		return part.apply(first) ^ second
	}
	return multiply(shift(n), first) ^ second
}

// shiftTable multiplies a checksum by shift(n) for a fixed n, with one lookup for each of its bytes.
type shiftTable [4][256]uint32

func newShiftTable(n int) *shiftTable {
	s, by := &shiftTable{}, shift(n)
	for i := range s {
		for b := range s[i] {
			s[i][b] = multiply(by, uint32(b)<<(8*i))
		}
	}
	return s
}

func (s *shiftTable) apply(c uint32) uint32 {
	return s[0][c&0xff] ^ s[1][c>>8&0xff] ^ s[2][c>>16&0xff] ^ s[3][c>>24]
}

// shift returns x to the power of 8n, modulo the polynomial: the factor for a checksum when n bytes are appended.
func shift(n int) uint32 {
	p := uint32(1) << 31
	for k := 3; n > 0; n, k = n>>1, k+1 {
		if n&1 != 0 {
			p = multiply(powers[k%32], p)
		}
	}
	return p
}

// powersOfX returns x to the powers 1, 2, 4, 8 … They repeat after 32.
func powersOfX() (p [32]uint32) {
	p[0] = 1 << 30
	for i := range p[1:] {
		p[i+1] = multiply(p[i], p[i])
	}
	return p
}

// multiply multiplies two polynomials modulo the CRC polynomial.
func multiply(a, b uint32) (p uint32) {
	for m := uint32(1) << 31; m != 0; m >>= 1 {
		if a&m != 0 {
			p ^= b
		}
		if b&1 != 0 {
			b = b>>1 ^ polynomial
		} else {
			b >>= 1
		}
	}
	return p
}

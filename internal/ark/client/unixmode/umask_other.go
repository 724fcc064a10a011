//go:build !unix

package unixmode

const initialUmask = 0o022

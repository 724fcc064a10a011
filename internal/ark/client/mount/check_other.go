//go:build !linux

package mount

import (
	"fmt"
	"path/filepath"
	"runtime"
)

// Check always fails: only Linux can mount.
func Check(string) (string, error) {
	return "", fmt.Errorf("mounting needs Linux; on %s, use ark put, ark get or the Go package", runtime.GOOS)
}

// Resolve returns an absolute path.
func Resolve(dir string) (string, error) { return filepath.Abs(dir) }

// RunGuard reports that this process is no mount's guard.
func RunGuard([]string) (bool, error) { return false, nil }

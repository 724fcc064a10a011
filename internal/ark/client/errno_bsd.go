//go:build darwin || dragonfly || freebsd || netbsd || openbsd

package client

import "syscall"

// errnoNoAttribute is the system's error for a missing extended attribute.
const errnoNoAttribute = syscall.ENOATTR

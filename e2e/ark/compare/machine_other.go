//go:build !linux

package main

import (
	"errors"
	"os/exec"
	"time"
)

const direct, durable = 0, 0

var errLinux = errors.New("this needs Linux: a network of its own, and files past the kernel's cache")

func alone() error                             { return errLinux }
func sandbox() error                           { return errLinux }
func ownGroup(*exec.Cmd)                       {}
func bind(string, string) error                { return errLinux }
func settle(string) error                      { return errLinux }
func processorTime(int) (time.Duration, error) { return 0, errLinux }
func isFUSE(string) bool                       { return false }
func detach(string) error                      { return errLinux }
func childrenTime() time.Duration              { return 0 }
func diskFlushes(string) int64                 { return 0 }

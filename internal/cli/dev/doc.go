// Package dev is the commands dev and ark dev, which run a local cluster as child processes.
package dev

// Package dev is the command dev, which runs a local ensemble as child processes.
package dev

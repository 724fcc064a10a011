// Package benchcmd is the command bench, the load generator.
package benchcmd

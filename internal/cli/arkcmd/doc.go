// Package arkcmd is the command ark: the file system's server, file commands and maintenance.
package arkcmd

// Package arkcmd is the command ark: the file system's server, mount, file commands and maintenance.
package arkcmd

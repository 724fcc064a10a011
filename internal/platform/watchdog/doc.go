// Package watchdog runs a command below a second process, which stops it even if the caller no longer can.
//
//	caller ── socket ── watchdog ── command ── descendants
//
// The watchdog is the caller's own executable, started under another name. It is the command's parent and, on Linux, a
// subreaper: no setsid(2) or double fork takes a process out of its tree. It stops the command when the caller orders that,
// when the socket closes because the caller has died, and when the caller's lease runs out because it is suspended. If the
// watchdog is killed instead, the caller inherits the processes and stops them.
//
// On other systems, and without /proc, only the command's process group is reached.
package watchdog

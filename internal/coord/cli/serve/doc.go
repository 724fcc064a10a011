// Package serve is the commands serve and sasl-user. It merges flags and zoo.cfg into a daemon.Config, reads the key
// material, handles signals and systemd, and words the daemon's errors.
package serve

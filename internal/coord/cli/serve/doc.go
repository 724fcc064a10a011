// Package serve is the commands serve and sasl-user. It declares the flags of package config's settings, applies the
// rules that combine several of them, reads the key material, handles signals and systemd, and words the daemon's
// errors.
package serve

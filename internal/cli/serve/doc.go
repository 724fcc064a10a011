// Package serve is the commands serve and sasl-user. It merges flags and zoo.cfg into settings, opens the ports, and
// starts and stops the server, its replica and its admin server.
package serve

// Package adminlookup finds the admin ports of an ensemble's members, starting from the addresses in a connect string.
//
//	client address --AskPort--> admin port --/replica/status--> members --Config--> client addresses ...
//
// A port number proves nothing: a container may be published under another one, and a second ensemble on the same host
// may have taken 8080 first. So a port is accepted only if the caller confirms its ensemble.
// No request of this package carries a password.
package adminlookup

// Package daemon assembles a running coordination server: the ports, the server and its replica, the history journal,
// the admin port with the console, service discovery, and the links to ZooKeeper during a migration.
//
// "gopherwood serve" and the whole-system simulators all call Start, so that the simulators test the wiring and the
// timeouts of production. A Config holds resolved values only. Flags, environment variables, key material, signals and
// exit codes belong to the caller, which also turns a SetupError into advice that names its settings.
package daemon

// Package packages installs Gopherwood as its users do, and does there what the pages say: Debian's package and the
// RPM on systems of their own, the program from a git server, and the quickstart on each.
//
// There is no container engine and no systemd. A system is a folder that Debian's tools made (GOPHERWOOD_SYSTEM), and
// a server in it is started by the command line of its unit, as the unit's user, and tells a socket of the test that
// it is ready. All of it lives in namespaces of the test's own, with the default ports.
//
// It needs root and what `make packages` makes, so `make packages-test` runs it and `make test` does not.
package packages

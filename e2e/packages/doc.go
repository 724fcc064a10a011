// Package packages follows the quickstart with nothing but a package's files, and with the program from a git server.
// It runs in namespaces of its own, with the default ports. Package e2e/systemd tests the packages' scripts and units.
//
// It needs root and what `make packages` makes, so `make packages-test` runs it and `make ci` does not.
package packages

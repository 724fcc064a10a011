// Package packages follows the quickstart with nothing but a package's files, and with a release from a git server.
// It runs in namespaces of its own, with the default ports. Package e2e/systemd tests the packages' scripts and units.
//
// It needs root and builds packages, so `make packages-test` and `make release-test` run it, and `make ci` does not.
package packages

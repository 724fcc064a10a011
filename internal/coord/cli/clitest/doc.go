// Package clitest has fixtures for the tests of commands. Only tests import it.
package clitest

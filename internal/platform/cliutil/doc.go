// Package cliutil is what all command families share: exit codes and the wording of errors, environment variables,
// defaults, and common flags. It defines no command.
package cliutil

// Package reference renders the program's documentation from its own tables: the text of --help, and the pages cli.md,
// configuration.md and metrics.md in docs/reference, which "make docs" writes.
//
// In a command's Long text, blank lines separate paragraphs. Indented paragraphs are kept as they are, and all others
// are reflowed. The package does no I/O.
package reference

// Package reference renders the text of --help. Package referencetest builds the reference pages from the same parts.
//
// In a command's Long text, blank lines separate paragraphs. Indented paragraphs are kept as they are, and all others
// are reflowed. The package does no I/O.
package reference

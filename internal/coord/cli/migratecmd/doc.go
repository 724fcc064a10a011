// Package migratecmd is the command migrate. It reads flags and prints results; package cutover makes the decisions of
// a cutover or rollback, and package migrate reads and writes the data.
package migratecmd

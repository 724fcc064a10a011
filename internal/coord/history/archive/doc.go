// Package archive keeps a continuous backup of an ensemble in a directory, and restores any point that it covers.
//
// An archive consists of chains. A chain is a stretch of one ensemble's history without a gap or a reset: a backup, all
// changes after it, and later backups along the way. docs/format/archive.md specifies the files.
//
// One Archiver writes a directory. Restore, Verify and Source only read, take no lock, and may run meanwhile.
package archive

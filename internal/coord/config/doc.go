// Package config declares the settings of the coordination server, and reads them into a daemon.Config.
//
// A setting is one row of the table (table.go, table_security.go): its key in zoo.cfg, its flag, its default, its help
// text, and the field that it sets. The parsing of zoo.cfg and of system properties, the flags of serve, and the
// reference page all follow from that row. A flag overrides the file, and the file overrides a system property (-D in
// JVMFLAGS and the like).
//
// A value that can't be read has the effect that it has in ZooKeeper, unless that would lift a restriction (value.go).
// Every mistake is reported in one sentence: the key, what is wrong, and what would be right.
// zoocfg/testdata/zookeeper-3.9.5.keys has all of ZooKeeper's keys.
package config

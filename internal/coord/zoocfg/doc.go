// Package zoocfg reads and rewrites ZooKeeper's configuration files: zoo.cfg, the file with the server list that it may
// name, myid, and the shell files with system properties.
//
//	tickTime=2000
//	dataDir=/var/lib/zookeeper
//	clientPort=2181
//	server.1=zoo1:2888:3888;2181
//	server.2=zoo2:2888:3888:participant;10.0.0.2:2181
//
// It knows their syntax (properties.go, shell.go), how ZooKeeper reads values (java.go), where the data and the servers
// are, and which keys mean nothing here. Package config says what the other keys do.
package zoocfg

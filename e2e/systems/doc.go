// Package systems runs systems that keep their coordination in ZooKeeper on Gopherwood, as their users do: Apache Kafka, HBase and Solr, and PostgreSQL under Patroni.
//
// Each test starts three servers and a cluster of the system on them, has a program write to it all the time, kills the servers' leader
// and restarts all of them in turn, of which the system must notice nothing, and kills the system's own leader, whose place another must take. In the end everything
// that was acknowledged must be there.
//
// They fetch some 300 MB and take some minutes, so `make systems` runs them and `make ci` does not.
package systems

// Package catalog turns what programs write into znodes to be found into services and their instances, whoever writes it: Apache
// Curator and Spring Cloud, Dubbo, serversets, nerve, Patroni, Kafka, HBase, Solr, APISIX's seed, and elections.
//
//	(path, data) ──Read──▶ Record ──Book──▶ Service{Instances} ──▶ DNS, HTTP, the shell
//
// A Book holds the services of some subtrees. It is told of nodes that come, change and go, and reads no tree itself; who may read a
// node is its caller's business. One record that can't be read has a Problem, and the others are as they were.
//
// # Names
//
// A service is called by the path of the node above its instances, below its subtree, the way DNS has it: /services/prod/billing is
// billing.prod. Capitals become small letters, and what no host name may have becomes "-". Dots stay, so that Dubbo's interface
// org.acme.Billing is org.acme.billing.
package catalog

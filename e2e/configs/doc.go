// Package configs starts Gopherwood and ZooKeeper 3.9.5 on configuration sets modelled on public guides, charts and playbooks,
// and compares what ZooKeeper's Java client may do on each.
//
// TestZooKeeper checks that ZooKeeper's outcome is the recorded one; with -configs.record it records it instead. TestGopherwood
// compares Gopherwood's outcome with the recording. `make configs` runs both, and `make ci` only the second. Both need
// GOPHERWOOD_E2E=1, Java and MIT Kerberos. TestGopherwoodKerberosRollout enables Kerberos between the servers of a running ensemble.
//
//	GOPHERWOOD_E2E=1 go test ./e2e/configs -run TestZooKeeper/kafka-plain -configs.record
//	GOPHERWOOD_E2E=1 go test ./e2e/configs -run TestGopherwood/kafka-plain
//
// # Sets
//
// A set is a directory in testdata. Three files are for the test:
//
//	scenario      how to start the servers, and the clients
//	recorded      ZooKeeper's outcome: a line for each server and client
//	differences   optional: the lines in which Gopherwood differs, each below a comment with the reason
//
// The other files are copied into each server's directory. Those in serverN replace them for server N. The variables in the
// file environment are exported to the server. These placeholders are expanded:
//
//	@DIR@, @ID@                    the server's directory and ID
//	@CLIENT@, @SECURE@             its client ports
//	@ADMIN@, @METRICS@             its HTTP ports
//	@CLIENT1@, @PEER1@, @ELECT1@   the ports of server 1, and so on
//	@TLS@                          a directory with keystore and truststore as .pem, .p12 and .jks; the password is store-secret
//	@KRB5@                         krb5.conf, for the realm EXAMPLE.COM, which trusts CORP.EXAMPLE
//	@LIB@                          the jars of pom.xml
//
// A scenario has these directives:
//
//	servers N                  the size of the ensemble; by default 1
//	outsider N                 the clients do not use server N, and it gets the wrong credentials in serverN only at the restart,
//	                           because a new Gopherwood ensemble bootstraps only when all its servers have responded
//	script kafka               start ZooKeeper as Kafka's script does, not as zkServer.sh
//	jars PATTERN...            add these jars of pom.xml to ZooKeeper's class path
//	crlf FILE...               give these files Windows line endings
//	keytab FILE PRINCIPAL...   create a keytab in each server's directory
//	client NAME OPTION...      run a client; the clients use the servers in turn
//	restart                    kill all servers and start them again
//
// A client without options has no credentials. The options are:
//
//	sasl=USER:PASSWORD     log in with DIGEST-MD5
//	kerberos=PRINCIPAL     log in with GSSAPI
//	service=PRINCIPAL      get a ticket for this service, not for zookeeper/localhost
//	digest=USER:PASSWORD   call addAuthInfo
//	tls=NAME               use the secure port, with a certificate for CN=NAME; none has no certificate, untrusted one of another CA
//	acl=ACL                the ACL of the client's znode, by default auth::cdrwa
//
// Each client reports its identities, the ACL that its znode gets, whether it may use the sasl scheme in an ACL, and what it may
// do with the first client's znode.
package configs

// Package adminserver is all that people and monitors see of a server: four-letter words, the admin port's commands,
// /metrics, top talkers.
//
//	client port: four letters ───▶ Operator.Word ───┐
//	admin port:  /commands/NAME ─▶ Operator.Handler ─┼─▶ server.Server: Account, Connections, Read, …
//	             /metrics, /readyz                  ─┘
//
// It reads plain values of the server's and puts them into the words that ZooKeeper has for them (its guide, "The Four
// Letter Words" and "The AdminServer"): names, order and units are an interface that scripts and dashboards parse.
// Figures that have no meaning here are 0, and say so in their help.
//
// Two things change something: the resets of counters, and restore. The package names *server.Server and no interface
// of its own: there is one server, and an interface would only list its methods again.
//
// # What it does not do
//
// It listens nowhere: the program has the ports, with their TLS. The members' own endpoint is package replica/admin;
// Guard is in front of it, and of all other routes, and applies the decision of package access.
package adminserver

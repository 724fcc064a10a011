// Package console is the web pages on a server's admin port, below /ui/: is the ensemble well, where are the services,
// who holds which lock, what is in the tree and how it has changed, who are the clients.
//
//	GET /ui/PAGE            one of pages: a view is made from the server's memory, and a template makes HTML of it
//	GET /ui/PAGE?live=HASH  the same page as an event stream: its content, each time it has changed
//	POST /ui/login, logout  who somebody is: the identities that he has for the ensemble as a client
//	POST /ui/write          one change of a node, if the server allows it
//	GET /ui/static/FILE     a style sheet, a module, an icon
//
// Whoever looks sees what his identities may read as a ZooKeeper client. Without a log-in that is what world:anyone
// may.
//
// Text that users have stored gets into a page by html/template alone, and with webui.Visible in place of characters
// that would show as something else. The pages have no script and no style of their own (Content-Security-Policy), work
// without JavaScript, and have relative links only, so that they may lie behind a proxy with a path of its own.
//
// Nothing here belongs to the server's work: it reads figures and the tree as monitors and clients do, and changes a
// node by a connection like any client's. What other members say is asked of them over their ports for clients
// (ensemble.go, poller.go).
package console

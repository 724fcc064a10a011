// Package smoke starts three processes of each product with default settings, and checks that no acknowledged write is
// lost when the leader is killed, or when all servers are. Unlike the other end-to-end tests it needs only Go, so make
// test and go test ./... run it.
package smoke

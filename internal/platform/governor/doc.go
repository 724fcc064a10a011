// Package governor adapts the Go runtime to a server: the headroom of the garbage collector, and the number of CPUs in
// use. The environment variables GOGC and GOMAXPROCS turn it off. It also reduces the resident memory of a mount.
package governor

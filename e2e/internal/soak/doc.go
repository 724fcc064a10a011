// Package soak runs a service for a long time on the same processes, under clients and partial network faults, to
// find what short tests cannot: slow leaks, and safeguards that act without a cause.
//
// Each server has a host on a simulated network (package lan). Every three minutes, a part of one server's network
// fails for a while. A test fails if
//
//   - a client finds a wrong result, or a process exits,
//   - memory, goroutines, descriptors, disk use or latency are higher in the last quarter than in the second, or
//   - a log has a line that is neither routine nor an expected reaction to the fault of that moment.
//
// GOPHERWOOD_SOAK_MINUTES is the duration, of which trends need 45 minutes. GOPHERWOOD_SOAK_SEED chooses the faults.
// The samples, their plots and the logs are kept in .cache/soak. They include CPU use and the speed of the machine,
// which are not judged, but help to explain a rise in latency.
//
// The tests are TestSoak in e2e/systems and in e2e/ark. `make soak` runs both at once. `make qualify` runs one at a
// time, so that the load of one does not change the latencies of the other.
package soak

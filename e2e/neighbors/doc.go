// Package neighbors measures the latency of a quiet team beside one that floods the ensemble: make neighbors.
package neighbors

// Package docker runs the three images with real Docker and Compose. `make image-test` runs it; without that, its tests
// are skipped.
//
// The tests share one engine from deploy/lab/engine, which has no route out, and run one at a time. They execute the
// commands and Compose files of docs/install/docker.md while a client writes. They fail on a lost write, and log the
// longest write pause of each operation without judging it.
//
// Bitnami's chart is not run. testdata/chart.yaml gives the image that chart's variables, mounts and scripts.
package docker

// Package kubernetes runs the commands of docs/install/kubernetes.md, docs/ark/kubernetes.md and Ark's tutorial with
// the real image, charts, Helm and Kubernetes. `make deploy-test` runs it; without that, its tests are skipped.
//
// All tests share one cluster from deploy/lab/kube, whose DNS caches for 30 seconds. They run one at a time, each in a
// namespace of its own at the restricted pod security level. A client writes through the service meanwhile. The tests
// fail on a lost write, and log the longest write pause of each operation without judging it.
//
// Ark's namespace is privileged instead, and its client is a training job, testdata/job.py. The job's image is made
// without the tutorial's Dockerfile.
//
// The cluster has one node and local volumes. It does not enforce network policies or volume sizes, and runs neither
// cert-manager nor the Prometheus operator.
package kubernetes

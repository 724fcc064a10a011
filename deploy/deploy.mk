# Kubernetes, Prometheus and Grafana. The checks are a module of their own: they need Helm's and Kubernetes' libraries,
# the program doesn't.

PROMETHEUS := $(CACHE)/prometheus

.PHONY: deploy deploy-check deploy-test
check: deploy-check

deploy: ## generate the plain manifests and the Grafana dashboard
	go -C deploy/check run ./render ../chart/gopherwood ../kubernetes/gopherwood.yaml

# Not from the cache of results, which doesn't see the chart beside the module. Vet reads all of Kubernetes' libraries:
# deploy-test has it.
deploy-check: $(PROMETHEUS)/promtool ## check the chart, the manifests, the alert rules and the dashboard without running a server
	go -C deploy/check test -count=1 -vet=off ./...
	$(PROMETHEUS)/promtool test rules deploy/check/testdata/alerts.yaml deploy/check/testdata/ark-alerts.yaml

$(PROMETHEUS)/promtool:
	deploy/check/prometheus $(PROMETHEUS)

# The pods are in namespaces for network, mounts and processes that end with the test, whatever happens.
deploy-test: $(PROMETHEUS)/promtool ## run the manifests' pods in the container image, and the dashboard's queries against a real Prometheus (needs root; some minutes)
	$(MAKE) --no-print-directory image IMAGE_ARCHES=$(shell go env GOARCH)
	@scripts/deps image
	go -C deploy/check vet -tags grafana ./...
	go -C deploy/check tool staticcheck -tags grafana ./...
	go -C deploy/check test -count=1 -tags grafana ./board
	go -C deploy/check test -c -o $(CURDIR)/$(CACHE)/pods.test ./pods
	cd deploy/check/pods && GOPHERWOOD_PROMETHEUS=$(CURDIR)/$(PROMETHEUS)/prometheus \
		GOPHERWOOD_PODS=$(CURDIR)/dist/image/gopherwood-$(shell cat VERSION)-$(shell go env GOARCH).tar \
		unshare --net --mount --pid --fork --kill-child --mount-proc $(CURDIR)/$(CACHE)/pods.test -test.v -test.timeout 10m

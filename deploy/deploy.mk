# Kubernetes, Prometheus and Grafana. The checks are a module of their own: they need Helm's and Kubernetes' libraries,
# the program doesn't.

PROMETHEUS := $(CACHE)/prometheus

.PHONY: deploy deploy-check deploy-test
check: deploy-check

deploy: ## generate the plain manifests and the Grafana dashboard
	go -C deploy/check run ./render ../chart/gopherwood ../kubernetes/gopherwood.yaml

# Not from the cache of results, which doesn't see the chart beside the module. Vet reads all of Kubernetes' libraries:
# deploy-test has it. Those libraries compile faster without optimization.
deploy-check: $(PROMETHEUS)/promtool ## check the chart, the manifests, the alert rules and the dashboard without running a server
	go -C deploy/check test -count=1 -vet=off -gcflags='k8s.io/...=-N -l -dwarf=false' ./...
	$(PROMETHEUS)/promtool test rules deploy/check/testdata/alerts.yaml deploy/check/testdata/ark-alerts.yaml

$(PROMETHEUS)/promtool:
	deploy/check/prometheus $(PROMETHEUS)

# The first step says why if this host cannot run the cluster. TESTS selects tests, as go test -run does.
deploy-test: ## run the Kubernetes page's commands with the image, the chart, Helm and Prometheus in a one-node cluster (needs root)
	@deploy/lab/kube deps
	$(MAKE) --no-print-directory $(PROMETHEUS)/promtool image IMAGE_ARCHES=$(shell go env GOARCH)
	go -C deploy/check vet -tags grafana ./...
	go -C deploy/check tool staticcheck -tags grafana ./...
	go -C deploy/check test -count=1 -tags grafana ./board
	GOPHERWOOD_PROMETHEUS=$(abspath $(PROMETHEUS))/prometheus \
		GOPHERWOOD_KUBERNETES=$(CURDIR)/dist/image/gopherwood-$(shell cat VERSION)-$(shell go env GOARCH).tar \
		go test -count=1 -timeout 60m -v -run '$(TESTS)' ./e2e/kubernetes

# Benchmarks. They need an idle machine and give no verdict, so no test tier runs them.

.PHONY: bench compare restart-time observe-cost history-cost neighbors replica-compare from-zookeeper ark-compare \
	ark-links sim-ark-scale sim-ark-sizing

bench: ## Go benchmarks of every package, or of PACKAGES
	go test -run '^$$' -bench . -benchmem $(or $(PACKAGES),./...)

compare: $(JAVA)/lib.stamp ## benchmark three servers beside ZooKeeper and etcd (half an hour): ARGS='-r .' runs only large values, TLS, watches, idling and tools (ten minutes); ARGS='-h' lists the flags
	go -C scripts/etcd build -o $(abspath $(CACHE))/etcd/load .
	go -C scripts/etcd build -o $(abspath $(CACHE))/etcd/etcd go.etcd.io/etcd/server/v3
	scripts/compare -t 4 -e $(CACHE)/etcd $(ARGS)

restart-time: deps-git ## restart three servers with ZNODES (10000000) znodes, in turn with the last release (five minutes, 8 GB of memory)
	GOPHERWOOD_E2E=1 GOPHERWOOD_E2E_RESTART_ZNODES=$(or $(ZNODES),10000000) go test -count=1 -timeout 60m -v -run TestRestartTime ./e2e

observe-cost: ## what metrics, slow log and top talkers cost (five minutes; on a machine that does nothing else)
	scripts/observe-cost

history-cost: ## what recording the history costs (five minutes; on a machine that does nothing else)
	scripts/observe-cost -H -t 2 -n 11 -l 'set:63:1 set:15:32 create:15:32'

neighbors: $(JAVA)/lib.stamp ## a quiet team's latency beside floods, with and without limits, and on ZooKeeper (seven minutes)
	GOPHERWOOD_E2E=1 $(GO) test -pgo=off -run '^$$' -bench . -benchtime 1x -timeout 30m ./e2e/neighbors

replica-compare: ## benchmark the replica library, hashicorp/raft and dragonboat in turns (four minutes): ARGS='-help' lists the flags
	go -C replica/compare run . $(ARGS)

from-zookeeper: ## measure the same service both ways (four minutes)
	go run ./examples/fsmaster/compare

ark-links: ## measure Ark and MooseFS on limited links (an hour; needs root and iproute2); SERVERS ('3 6 12 24 moosefs-6'), ROUNDS (3), ROWS (a pattern)
	@scripts/deps ark-compare
	GOPHERWOOD_LINKS='$(or $(SERVERS),3 6 12 24 moosefs-6)' GOPHERWOOD_LINKS_ROUNDS=$(or $(ROUNDS),3) \
		GOPHERWOOD_LINKS_ROWS='$(ROWS)' $(call e2e_test,0,./e2e/ark,TestLinks)

ark-compare: ## measure Ark, SeaweedFS and the disk in turns (up to ten minutes; needs root): ARGS='-only disk,ark' leaves SeaweedFS out; ARGS=-mount compares mounts, also of MooseFS and GlusterFS, and takes longer; ARGS=-help lists the flags
	$(if $(filter -mount --mount,$(ARGS)),@scripts/deps ark-compare)
	go run ./e2e/ark/compare $(ARGS)

sim-ark-scale: ## measure Ark's metadata leader with SERVERS ('18 180') simulated storage servers; PROFILES is a directory for CPU profiles
	go test -pgo=off -count=1 -timeout 0 -v -run TestMeasure ./internal/sim/arkscale -arkscale.servers '$(or $(SERVERS),18 180)' -arkscale.profiles '$(abspath $(PROFILES))'

sim-ark-sizing: ## compute bootstrap, balance, healing and fsck for SERVERS ('6 12 180') simulated servers of Ark with 16 disks each
	go test -pgo=off -count=1 -timeout 0 -v -run TestSizing ./internal/ark/metadata/leader -sizing.servers '$(or $(SERVERS),6 12 180)'

package main

import (
	"runtime"
	"slices"
	"strings"
	"time"

	"gopherwood/internal/platform/test/poll"
)

func tiers() []tier {
	limit := poll.Scale(stageLimit)
	return []tier{
		{name: "ci", stages: ciStages(), limit: limit, slots: map[pool]int{waiting: 2, background: 2}},
		{
			name: "qualify", limit: limit, slots: map[pool]int{background: runtime.GOMAXPROCS(0) - 1}, release: true,
			stages: slices.Concat(simulations(), compatibility(), unshortened(), faults(), ark(), deployments(), soak(),
				fuzzing()),
		},
	}
}

// sandbox is what the tests with network namespaces, faulty disks or mounts need.
const sandbox = "root /dev/net/tun /dev/fuse"

// ciStages are bounded by CPU time. The builds that other stages wait for come first.
func ciStages() []stage {
	return slices.Concat(
		[]stage{
			install,
			{name: "build-program", minutes: 1, pool: background, run: "make e2e-program"},
			{name: "build-releases", minutes: 3, pool: background, run: "make e2e-releases", needs: "history"},
			{name: "unit-full", minutes: 4, pool: background, run: "make unit-full"},
			{name: "build-race", minutes: 5, pool: background, run: "make race-build"},
			{name: "check-chart", minutes: 3, pool: background, run: "make deploy-check"},
			{name: "unit-planted", minutes: 2, pool: background,
				run: "make planted SIMULATORS='./internal/sim ./internal/sim/ark' SKIP=TestShrink"},
			{name: "check-go", minutes: 4, pool: background, run: "make -k vet staticcheck"},
			{name: "check-scripts", minutes: 1, pool: background, run: "make -k lint actionlint"},
			{name: "unit-examples", minutes: 1, pool: background, run: "make -k unit-tools examples"},
			{name: "check-packaging", minutes: 1, pool: background, run: "make -k image-check packages-check"},
			{name: "e2e-python", minutes: 2, pool: waiting, run: "make python", after: "install build-program"},
		},
		endToEnd("make e2e-package SHORT=1"),
		[]stage{{name: "unit-race", minutes: 3, run: "make race-short", after: "build-race"}},
	)
}

// install is in both tiers.
var install = stage{name: "install", minutes: 3, pool: waiting, run: "make ci-deps"}

// endToEnd returns the end-to-end suites at their default sizes. Only make ci runs them with -short.
func endToEnd(command string) []stage {
	e2e := func(s stage, packages string) stage {
		s.name, s.pool, s.after = "e2e-"+s.name, waiting, s.after+" build-program"
		s.run = strings.TrimSpace(command + " PACKAGES='" + packages + "' " + s.run)
		return s
	}
	return slices.Concat(
		[]stage{
			e2e(stage{name: "differential", minutes: 2, after: "install"}, "./e2e/oracle"),
			e2e(stage{name: "upstream", minutes: 2, after: "install"}, "./e2e/upstream"),
			e2e(stage{name: "recipes", minutes: 1, after: "install"}, "./e2e/recipes ./e2e/names"),
			e2e(stage{name: "configs", minutes: 1, after: "install", tests: "TestGopherwood.*"}, "./e2e/configs"),
			e2e(stage{name: "migrate", minutes: 1, after: "install", tests: "TestRecorded TestCutoverAndRollback"},
				"./e2e/migrate"),
			e2e(stage{name: "fsmaster", minutes: 2}, "./examples/fsmaster"),
			e2e(stage{name: "chaos", minutes: 2, needs: sandbox}, "./e2e/chaos"),
			e2e(stage{name: "slow", minutes: 1, needs: sandbox, after: "install", tests: "TestShort"}, "./e2e/slow"),
		},
		byTest(e2e(stage{name: "service", after: "install"}, "./e2e"),
			stage{name: "faults", minutes: 3, tests: "TestFault.* TestBounds.*"},
			stage{name: "upgrade", minutes: 2, tests: "TestUpgrade.*", after: "build-releases"},
			stage{name: "clients", minutes: 6, tests: "TestClients"},
			stage{name: "others", minutes: 5}),
		byTest(e2e(stage{name: "ark", seeds: 1, run: "GOPHERWOOD_E2E_SEED=$START"}, "./e2e/ark"),
			stage{name: "upgrade", minutes: 2, tests: "TestUpgrade TestMountSmallFiles TestMountUpgrade",
				after: "build-releases"},
			stage{name: "mount", minutes: 5, tests: "TestMount.*", needs: sandbox, after: "install"},
			stage{name: "others", minutes: 4}),
	)
}

// unshortened runs in full what make test and make ci run in part.
func unshortened() []stage {
	return slices.Concat(
		[]stage{install, {name: "examples-lint", minutes: 3, pool: background, run: "make examples-lint"}},
		endToEnd("make e2e-package"),
		[]stage{
			{name: "unit-long", minutes: 8, run: "make unit-long"},
			{name: "unit-race-slowest", minutes: 7, run: "make race-slowest"},
			{name: "unit-race-others", minutes: 8, run: "make race-others"},
		},
	)
}

// simulations run in virtual time, beside the stages of compatibility.
func simulations() []stage {
	sim := func(target string, seeds uint64, minutes int) stage {
		return stage{name: target, minutes: minutes, pool: background, run: "make " + target, seeds: seeds}
	}
	planted := func(name string, minutes int, simulators string) stage {
		return stage{name: "planted-" + name, minutes: minutes, pool: background,
			run: "make planted SIMULATORS='" + simulators + "'"}
	}
	return slices.Concat(
		[]stage{
			sim("sim-priority", 2000, 3),
			sim("sim-leases", 700, 3),
			sim("sim-loading", 700, 3),
			sim("sim-apply", 1000, 3),
			sim("sim-faults", 1000, 4),
			sim("sim-limits", 1000, 5),
			sim("sim-pairs", 1000, 5),
			sim("sim-race", 0, 6),
			planted("raft", 3, "./internal/sim"),
			planted("ops", 2, "./internal/sim/ops"),
			planted("migration", 2, "./internal/sim/migration ./internal/sim/cutover"),
			planted("ark", 5, "./internal/sim/ark ./internal/sim/arkfs"),
		},
		times(2, sim("sim-degraded", 1000, 3)),
		times(2, sim("sim-stalls", 1000, 5)),
		withCoverage(4, sim("sim-ops", 500, 4)),
		withCoverage(4, sim("sim-migration", 500, 4)),
		withCoverage(8, sim("sim-ark-fixed", 125, 5)),
		withCoverage(8, sim("sim-ark-elastic", 125, 5)),
		times(8, sim("sim-ark-pairs", 125, 5)),
		times(4, sim("sim-ark-versions", 250, 5)),
	)
}

// compatibility has the tests with other programs and earlier releases, which mostly wait.
func compatibility() []stage {
	all := slices.Concat(
		[]stage{
			{name: "build-program", minutes: 3, run: "make e2e-program"},
			{name: "build-releases", minutes: 3, needs: "history",
				run: "make e2e-releases OLDER='fourth-release third-release second-release'"},
			{name: "split-brain", minutes: 1, run: "make split-brain"},
			{name: "configs", minutes: 3, run: "make configs"},
			{name: "clickhouse", minutes: 4, run: "make clickhouse"},
			{name: "python-integration", minutes: 5, run: "make python-integration", needs: "/dev/fuse"},
			{name: "python-lmcache", minutes: 5, run: "make python-lmcache", needs: "/dev/fuse micromamba"},
			{name: "python-seeds", minutes: 4, run: "make python-seeds"},
			{name: "names-install", minutes: 6, run: "make .cache/names/stamp"},
			{name: "names", minutes: 2, run: "make names", after: "names-install", skip: "Test.*Cost"},
			// TestScreenshot rewrites a picture of the manual.
			{name: "console", minutes: 5, run: "make console", skip: "TestScreenshot"},
		},
		byTest(stage{name: "upgrade", run: "make upgrade", after: "build-releases"},
			stage{name: "rolling", minutes: 7, tests: "TestUpgrade"},
			stage{name: "others", minutes: 2}),
		byTest(stage{name: "systems", run: "make systems"},
			stage{name: "kafka", minutes: 5, tests: "TestKafka.*"},
			stage{name: "others", minutes: 5}),
		times(4, stage{name: "differential", minutes: 4, run: "make differential", seeds: 500, tests: "TestSeeds"}),
		times(3, upstream("zookeeper", "TestZooKeeper")),
		times(1, upstream("kazoo", "TestKazoo")),
		byTest(stage{name: "migrate", run: "make migrate", skip: "TestFollowCost"},
			stage{name: "import", minutes: 6, tests: "TestMove TestOtherVersion TestVariants"},
			stage{name: "follow", minutes: 7, tests: ".*Follow.*"},
			stage{name: "killed", minutes: 7, tests: ".*Killed"},
			stage{name: "size", minutes: 5, tests: ".*Size"},
			stage{name: "rollback", minutes: 7, tests: ".*Back TestTwice"},
			stage{name: "switch", minutes: 7, tests: "TestSwitch.* TestHandover TestStandby"},
			stage{name: "others", minutes: 6}),
	)
	for i := range all {
		all[i].pool = waiting
	}
	// Many of Curator's tests assume that a thread of the client gets a CPU before the server's reply arrives.
	return append(all, times(4, upstream("curator", "TestCurator"))...)
}

func upstream(name, test string) stage {
	return stage{name: "upstream-" + name, minutes: 7, run: "make upstream PART={part}", tests: test}
}

func faults() []stage {
	return slices.Concat(
		byTest(stage{name: "migrate-round-trips", run: "make migrate-round-trips GOPHERWOOD_MIGRATE_ROUND_TRIPS=2"},
			stage{name: "plain", minutes: 7, tests: "TestRoundTrips"},
			stage{name: "others", minutes: 5}),
		byTest(stage{name: "faults", run: "make faults STRICT=", skip: "TestSoak"},
			stage{name: "kills", minutes: 5, tests: "TestFault.*Killed TestFaultTerminated"},
			stage{name: "limits", minutes: 5, tests: "TestBounds.* TestFaultMemoryLimit"},
			stage{name: "others", minutes: 5}),
		times(2, stage{name: "chaos", minutes: 11, seeds: 1, needs: sandbox,
			run: "make chaos CHAOS_SECONDS=600 CHAOS_SEED=$START"}),
		[]stage{
			{name: "chaos-partial-leader", minutes: 4, run: "make chaos-partial CASES=^leader", needs: sandbox},
			{name: "chaos-partial-follower", minutes: 4, run: "make chaos-partial CASES=^follower", needs: sandbox},
			{name: "chaos-partial-observer", minutes: 4, run: "make chaos-partial CASES=^observer", needs: sandbox},
			{name: "slow-disks", minutes: 9, run: "make slow CELLS='^(sync|stall)'", needs: sandbox},
			{name: "slow-links", minutes: 4, run: "make slow CELLS='^(rtt|narrow)'", needs: sandbox},
			{name: "slow-outages", minutes: 3, run: "make slow CELLS='^(outage|sidecar|mtu)'", needs: sandbox},
			{name: "slow-herds", minutes: 5, run: "make slow CELLS=^herd", needs: sandbox},
			{name: "churn", minutes: 5, run: "make churn CHURN_SECONDS=240", needs: "root"},
			{name: "huge-trees", minutes: 2, run: "make huge-trees CHILDREN=1000000"},
			{name: "ledger-kills", minutes: 5, run: "make ledger-kills"},
			{name: "ledger-sizes", minutes: 2, run: "make ledger-sizes MEGABYTES=500"},
		},
	)
}

func ark() []stage {
	const seeded = " GOPHERWOOD_E2E_SEED=$START"
	return slices.Concat(
		byTest(stage{name: "ark", run: "make ark GOPHERWOOD_E2E_SECONDS=300" + seeded, seeds: 1,
			skip: "TestMount.* TestScaling TestManyFiles TestLargeSnapshot"},
			stage{name: "upgrade", minutes: 6, tests: "TestUpgrade", after: "build-releases"},
			stage{name: "others", minutes: 9}),
		[]stage{
			{name: "ark-coherence", minutes: 32, limit: 45 * time.Minute, run: "make ark-coherence" + seeded, seeds: 1,
				needs: sandbox},
			{name: "ark-half-broken", minutes: 6, run: "make ark-half-broken", needs: sandbox},
			{name: "ark-links", minutes: 10, run: "make ark-links SERVERS=6 ROUNDS=1", needs: sandbox},
			{name: "ark-scaling", minutes: 11, run: "make ark-scaling" + seeded, seeds: 1},
			{name: "ark-files", minutes: 7, run: "make ark-files FILES=1000000", needs: sandbox},
			{name: "ark-snapshot", minutes: 6, run: "make ark-snapshot"},
			{name: "mount-install", minutes: 2, run: "make .cache/fstools/stamp", needs: "cargo"},
		},
		byTest(stage{name: "mount", run: "make ark-mount" + seeded, seeds: 1, needs: sandbox, after: "mount-install"},
			stage{name: "fsx", minutes: 6, tests: "TestMountFsx", run: "GOPHERWOOD_MOUNT_OPERATIONS=20000"},
			stage{name: "kills", minutes: 5, tests: "TestMountKills",
				run: "GOPHERWOOD_MOUNT_OPERATIONS=5000 GOPHERWOOD_MOUNT_MIB=64"},
			stage{name: "crashes", minutes: 6, tests: "TestMountOutage TestMountCrashes",
				run: "GOPHERWOOD_MOUNT_OUTAGE_SECONDS=300 GOPHERWOOD_MOUNT_CRASHES=60"},
			stage{name: "cuts", minutes: 4, tests: "TestMountCuts"},
			stage{name: "no-space", minutes: 4, tests: "TestMountNoSpace", run: "GOPHERWOOD_MOUNT_FAILURES=50"},
			stage{name: "sharing", minutes: 5, tests: "TestMountSharing TestMountPaths",
				run: "GOPHERWOOD_MOUNT_ROWS=200 GOPHERWOOD_MOUNT_RECORDS=500 GOPHERWOOD_MOUNT_VERSIONS=500"},
			stage{name: "many-files", minutes: 5, tests: "TestMountListing TestMountTeam",
				run: "GOPHERWOOD_MOUNT_FILES=200000 GOPHERWOOD_MOUNT_TRASHED=20000"},
			stage{name: "build", minutes: 5, tests: "TestMountBuild"},
			stage{name: "programs", minutes: 5, tests: "TestMountPjdfstest TestMountRsync TestMountLoader"},
			stage{name: "others", minutes: 6, after: "build-releases"}),
	)
}

func deployments() []stage {
	return slices.Concat(
		[]stage{
			{name: "deploy-lint", minutes: 8, pool: background, run: "make deploy-lint"},
			{name: "image-lint", minutes: 2, pool: background, run: "make image-lint"},
			{name: "build-image", minutes: 4, run: "make image IMAGE_ARCHES=$(go env GOARCH)"},
			{name: "docker", minutes: 5, run: "make image-test", needs: "root micromamba", after: "build-image"},
			{name: "packages-build", minutes: 5, run: "make packages"},
			{name: "release", minutes: 11, run: "make release-test", needs: "root micromamba"},
			{name: "packages-tour", minutes: 3, run: "make packages-test PACKAGES=./e2e/packages",
				needs: "root history", after: "packages-build"},
		},
		byTest(stage{name: "packages-systemd", run: "make packages-test PACKAGES=./e2e/systemd",
			needs: "root history micromamba", after: "packages-build"},
			stage{name: "upgrade", minutes: 5, tests: ".*Upgrade.* TestFromSource"},
			stage{name: "others", minutes: 5}),
		byTest(stage{name: "kubernetes", run: "make deploy-test", needs: "root micromamba", after: "build-image"},
			stage{name: "operations", minutes: 7, tests: "TestOperations TestScaling"},
			stage{name: "upgrade", minutes: 6, tests: "TestUpgrade.* TestLogVolume.*", after: "build-releases"},
			stage{name: "ark-upgrade", minutes: 9, tests: "TestArkUpgrade TestArkRolloutWaits"},
			stage{name: "ark-failures", minutes: 9, tests: "TestArkFailures TestArkMountRestarts"},
			stage{name: "ark-scaling", minutes: 9, tests: "TestArkScaling TestArkUnderLoad"},
			stage{name: "others", minutes: 8}),
	)
}

func soak() []stage {
	one := func(service, pkg string) stage {
		return stage{name: "soak-" + service, minutes: 50, limit: 90 * time.Minute, seeds: 1,
			run: "make soak PACKAGES=" + pkg, needs: sandbox + " micromamba"}
	}
	return []stage{one("coordination", "./e2e/systems"), one("ark", "./e2e/ark")}
}

// fuzzing comes last, because a failing input is saved in the tree, which ends the run.
func fuzzing() []stage {
	return times(3, stage{name: "fuzz", minutes: 8, run: "make fuzz FUZZTIME=10s PART={part}"})
}

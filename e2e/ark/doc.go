// Package ark proves the distributed file system from outside: real servers as processes on loopback, the Go client,
// and the program's commands.
//
// TestKills is the main thing. Programs write, rewrite, read, rename and remove files while one server after the other
// is killed:
//
//	writers ──┐                     ┌──▶ server 1   kill -9, and started again
//	          ├──▶ package ark ─────┼──▶ server 2     … the next one when all copies are whole
//	readers ──┘                     └──▶ server 3     … once with an empty disk; every fifth time one only stands still
//	   │
//	   └─ past: what each byte may be, by what was acknowledged when
//
// Every byte follows from a seed and the number of the write that it came with, so each one that is read can be judged:
// it is of the last acknowledged write, or of a later one that was under way. What somebody has seen, nobody may miss
// after that.
//
// TestScaling takes a cluster from three servers to six and then to four under the same kind of load, and TestSelfHealing
// destroys one of five.
//
// TestUpgrade upgrades a cluster of each release under load, and kills servers while they convert their directories.
//
// TestLinks measures the throughput of 3 to 24 servers on limited links.
//
// TestManyFiles grows a cluster to millions of files, and measures its memory, restarts and maintenance.
// TestLargeSnapshot measures a snapshot of that many.
//
// The other tests are what users do: the commands, wrong directories, certificates, a client that is killed, a disk
// that fills.
//
// The tests whose names begin with TestMount run ordinary programs on FUSE mounts; README.md lists them and
// their sizes.
//
// They run with GOPHERWOOD_E2E=1, which `make e2e` sets. More variables:
//
//	GOPHERWOOD_E2E_SECONDS=600   how long TestKills has load (default 25); from 60 on a disk is emptied, and slow things are waited for;
//	                             each 60 add a kill to each step of TestUpgrade, which from 60 on also covers older releases;
//	                             also how long TestMountCoherence runs (default 12)
//	GOPHERWOOD_E2E_PAUSE=10      seconds between two kills, at least
//	GOPHERWOOD_E2E_SEED=1        what the load draws its choices and data from
//	GOPHERWOOD_E2E_MIB=1536      how much data TestScaling moves around; if set, it also measures a round without kills
//	GOPHERWOOD_E2E_FILES='9 99'  the numbers of files at which TestManyFiles measures; if set, it drops the page cache
//	GOPHERWOOD_E2E_KEEP=/srv/x   where TestManyFiles keeps its cluster; a later run creates only the missing files
//	GOPHERWOOD_E2E_SNAPSHOT_FILES=9   how many files TestLargeSnapshot has
package ark

package ark

import "time"

const (
	moosePrefix    = "moosefs-"
	linkMaxServers = 100
	linkClients    = 8
	linkTotalRate  = 48e6      // of all servers' links together, which two cores can carry
	linkSmallRate  = 600_000   // of each for the smallest files, which cost much CPU time
	linkFileBytes  = 768 << 20 // equally many chunks on each chain of 3, 6, 12 or 24 servers
	linkSamples    = 1000      // small files of each size
	linkCopies     = 3

	linkWarm, linkMeasured = 6 * time.Second, 8 * time.Second
	linkHealTime           = 16 * time.Second // that healing would take at the links' rate
	linkMinHealRate        = 1e6              // on slower links, probes time out behind the copies
	linkHealServers        = 12               // for each file of linkFileBytes
	linkSampleEvery        = 100 * time.Millisecond
)

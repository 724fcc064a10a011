package ops

import (
	"time"

	"gopherwood/internal/sim/bubble"
)

// The size of a run.
const (
	// maxHosts is how many machines there are: five voters, and spares for swaps and observers.
	maxHosts = 7
	// clientCount is how many clients generate load.
	clientCount = 3
	// actionsPerSeed is how many operator actions a seed draws.
	actionsPerSeed = 3
	// maxBurst bounds the creates that a client pipelines.
	maxBurst = 4
	// maxFaults bounds the background faults that are active at a time.
	maxFaults = 2
	// maxInterruptions bounds the power cuts during one restore or recovery.
	maxInterruptions = 3
	// copyToggles is how often a copy or an original is started or stopped in one action.
	copyToggles = 16
	// maxSegmentsPerStep is far more network traffic than this load can cause.
	maxSegmentsPerStep = 5000
	// maxFileBytes bounds a file that the simulator reads whole.
	maxFileBytes = 128 << 20
)

// Durations, all in virtual time.
const (
	// stepEvery is how often processes are supervised and faults begin or end.
	stepEvery = bubble.StepEvery
	// minLatency keeps two servers that answer each other endlessly from stopping virtual time.
	minLatency = 200 * time.Microsecond
	// restartDelay is the supervisor's pause before it restarts a process that has exited.
	restartDelay = 500 * time.Millisecond
	// maxFaultGap and maxFaultTime bound the time between background faults, and their duration.
	maxFaultGap  = 2 * time.Second
	maxFaultTime = 4 * time.Second
	// faultBudget is how long the operator waits for something under faults before they are suspended.
	faultBudget = 6 * time.Second
	// convergeWithin is how long anything may take without faults.
	convergeWithin = 40 * time.Second
	// commandTimeout bounds one command of the operator.
	commandTimeout = 8 * time.Second
	// requestTimeout bounds one request for history.
	requestTimeout = 2 * time.Second
	// archiveEvery is the time between an archiver's backups.
	archiveEvery = 4 * time.Second
	// clockSlack is more than the difference of clocks that lineages allow for.
	clockSlack = 3 * time.Second
	// forgetGuestWithin is how long a leader may remember a guest that is silent.
	forgetGuestWithin = 70 * time.Second
	// quietTime is how long the operator watches for something that must not happen.
	quietTime = 4 * time.Second
	// sessionTimeout is that of all clients.
	sessionTimeout = 6 * time.Second
	// maxThinkTime bounds a client's pause between requests.
	maxThinkTime = 800 * time.Millisecond
	// doctorEvery is how often the doctor is asked during a slowness.
	doctorEvery = 500 * time.Millisecond
	// detectWithin is how long a fault may last before the doctor has to see it.
	detectWithin = bubble.KeepAliveTimeout + 2*time.Second
)

package dnsd

import "time"

const (
	// maxUDPBytes is the largest answer over UDP to whoever says that it takes that much: it fits every network unbroken. Others get
	// 512 bytes.
	maxUDPBytes = 1232
	// maxUDPRecords and maxTCPRecords are more instances than fit into an answer.
	maxUDPRecords = 100
	maxTCPRecords = 4096

	// anyTries is how often one of many is drawn before all are looked at: most are up.
	anyTries = 8

	// warnEvery is how often a line is logged that anybody can bring about.
	warnEvery = time.Minute

	// maxConns bounds the connections over TCP, idle ones too, and connIdle is how long one may say nothing.
	maxConns = 1000
	connIdle = 10 * time.Second
	// connWrite is how long one may take to read what it is sent.
	connWrite = 10 * time.Second
)

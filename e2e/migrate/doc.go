// Package migrate moves data and clients from real ZooKeepers to Gopherwood and back, and compares both sides to the
// last field:
//
//	ZooKeeper, under load ── stopped, killed, or copied while it runs ──▶ its directory
//	its directory ──▶ a ZooKeeper started on a copy ──▶ every node ┐
//	its directory ──▶ gopherwood migrate import     ──▶ every node ┘ are equal
//
// Six versions stand for the lines from 3.4 to 3.9. They and their JVMs take some minutes, so `make migrate` runs these
// tests. `make ci` has one live cutover and rollback (TestCutoverAndRollback), and imports small recorded directories of
// testdata. Variables:
//
//	GOPHERWOOD_MIGRATE_SAMPLES=folder   TestSamples writes directories of all versions there, and what is in them
//	GOPHERWOOD_MIGRATE_ZNODES=100000    size of TestSize (default 1000000), with a hundredth of that in sessions
//
// `make migrate-round-trips` runs TestRoundTrips and TestRoundTripsSecured, which are skipped otherwise:
//
//	GOPHERWOOD_MIGRATE_ROUND_TRIPS=5    how often TestRoundTrips switches and goes back
//	GOPHERWOOD_MIGRATE_ZNODES=10000     a multiple of 1000 (default 500000)
//	GOPHERWOOD_MIGRATE_SESSIONS=100     connected sessions (default 2000)
package migrate

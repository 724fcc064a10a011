// Package cutover makes the decisions of a live migration's cutover (migrate switch) and rollback (migrate back): what is
// checked first, in which order ZooKeeper's servers are stopped and started, and what is safe after a step has failed.
//
//	             Switch                                   Back
//	following ───────────▶ (elected) ──▶ leading ───────────────────▶ following     by reconfig, ZooKeeper 3.9.4 on
//	                                      ▲   │ Back, BackByFiles
//	                                 Undo │   ▼
//	                                    returned ───────────────────▶ following     once ZooKeeper is restarted
//
// The states are the ensemble's (adminserver.Migration). The package keeps none of its own, and reaches the outside only
// through an Ensemble, a ZooKeeper and Hooks, so tests run it on fakes in virtual time.
//
// Two rules prevent split brain. Stopped ZooKeepers are started again only if the leader confirms that the cutover has
// not happened (mayStart). A rollback is undone only if every ZooKeeper is down, does not lead, or is declared gone
// (nobodyLeads).
package cutover

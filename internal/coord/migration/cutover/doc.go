// Package cutover is the operator's procedure of a live migration: the cutover (migrate switch), the rollback (migrate
// back) and its end (migrate finish). It decides what is checked first, in which order ZooKeeper's servers are stopped and
// started, and what is safe after a step has failed.
//
//	             Switch                                   Back
//	following ───────────▶ (elected) ──▶ leading ───────────────────▶ following     by reconfig, ZooKeeper 3.9.4 on
//	                                      ▲   │ Back, BackByFiles
//	                                 Undo │   ▼
//	                                    returned ───────────────────▶ following     once ZooKeeper is restarted
//
// The states are the ensemble's (adminserver.Migration). The package keeps none of its own: every command looks at both
// sides, runs its preflight checks, and takes the steps that remain. That is how it resumes after an interruption, and
// succeeds if it is already done. It reaches the outside only through the interfaces of a Migration and through Hooks, so
// tests run it in virtual time.
//
// Two rules prevent split brain. Stopped ZooKeepers are started again only if the leader confirms that the cutover has
// not happened (settle). A rollback is undone only if every ZooKeeper is down, a standby, or declared gone
// (checkNobodyLeads).
package cutover

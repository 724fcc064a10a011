package planted

// The bugs that only an operator's actions can show.
const (
	BackupWithoutQuorum  Bug = "backup-without-quorum"  // a backup holds whatever the member has applied
	RecoverCommittedOnly Bug = "recover-committed-only" // a recovery stops at the commit index on the survivor's disk
	RestoreKeepsSessions Bug = "restore-keeps-sessions" // sessions survive a restore or a recovery
	RestoreReusesZxids   Bug = "restore-reuses-zxids"   // zxids continue from those in the backup
	OldMembersNotFenced  Bug = "old-members-not-fenced" // members of a replaced ensemble keep running
	LeaderDigestWins     Bug = "leader-digest-wins"     // followers stop when the leader's state is the wrong one
	EditedListsIgnored   Bug = "edited-lists-ignored"   // membership never follows the server lists
	UneditedListsCount   Bug = "unedited-lists-count"   // server lists that nobody edited change the membership
	DoctorIgnoresLists   Bug = "doctor-ignores-lists"   // the doctor does not compare server lists and voters
	OldDirectoryTrusted  Bug = "old-directory-trusted"  // a data directory that went back in time votes and campaigns
	ChangeReportedEarly  Bug = "change-reported-early"  // a membership change counts as complete when only the leader knows it
	RetentionIgnored     Bug = "retention-ignored"      // two snapshots are kept, whatever is configured
	SequenceWraps        Bug = "sequence-wraps"         // an exhausted sequence counter gives negative names
	HandshakeUnanswered  Bug = "handshake-unanswered"   // a server without quorum leaves handshakes waiting
	UndoTrustsPath       Bug = "undo-trusts-path"       // an undo takes any znode at a deleted path for the deleted one
	NewerPeerIgnored     Bug = "newer-peer-ignored"     // a rebuilt server does not compare its source with other servers' data
	MovedLogNotSynced    Bug = "moved-log-not-synced"   // a moved log's source is removed before its copy is durable
	SetAsideIgnored      Bug = "set-aside-ignored"      // nobody looks at data that was set aside
	ArchiveTrustsFamily  Bug = "archive-trusts-family"  // any ensemble that was rebuilt from the same original continues an archive
	BackupReplacesAny    Bug = "backup-replaces-any"    // a backup replaces any other
	CopyAdmitted         Bug = "copy-admitted"          // a caller is taken for the member whose IDs it has
)

// Recovery lists them.
func Recovery() []Bug {
	return []Bug{
		BackupWithoutQuorum, RecoverCommittedOnly, RestoreKeepsSessions, RestoreReusesZxids, OldMembersNotFenced, LeaderDigestWins,
		EditedListsIgnored, UneditedListsCount, DoctorIgnoresLists, OldDirectoryTrusted, ChangeReportedEarly, RetentionIgnored,
		SequenceWraps, HandshakeUnanswered, UndoTrustsPath, NewerPeerIgnored, SetAsideIgnored, ArchiveTrustsFamily, BackupReplacesAny,
		MovedLogNotSynced, CopyAdmitted,
	}
}

namespace Fastblock.Native.Base;

// Length: one list, and an enum cannot be split.

/// <summary>Deliberate defects, one for each protection whose loss the simulator must
/// notice. See docs/internals/simulator.md.</summary>
internal enum SabotageKind
{
    None = 0,

    /// <summary>A voter answers before its term and vote are durable, and does not write them.</summary>
    VoteNotPersisted,

    /// <summary>A repeated write is applied again, however late it comes.</summary>
    LateDuplicateWrite,

    /// <summary>A write with an unanswered attempt fails although its PG has not cancelled it.</summary>
    FailedWriteKept,

    /// <summary>A replica whose device came back empty takes part as if it had lost nothing.</summary>
    EmptiedDeviceVotes,

    /// <summary>Owner generations are not compared: a fenced writer's requests are carried out.</summary>
    NoOwnerGenerations,

    /// <summary>Reads see entries that are in the log and not yet committed.</summary>
    UncommittedRead,

    /// <summary>Log recovery takes the first bad record for the end of the log, whatever follows it.</summary>
    RecoveryStopsAtFirstBadRecord,

    /// <summary>The leader's lease lasts a multiple of the time for which voters grant no vote.</summary>
    LeaseWithoutDriftBound,

    /// <summary>Entries of older terms are committed by counting replicas (Raft 5.4.2).</summary>
    CommitWithoutCurrentTerm,

    /// <summary>A replica acknowledges an entry that is not durable yet.</summary>
    AckBeforeDurable,

    /// <summary>Reads are answered without a lease and without a read-index round.</summary>
    ReadWithoutLease,

    /// <summary>In a joint configuration the incoming voters alone commit.</summary>
    CommitByIncomingOnly,

    /// <summary>In a joint configuration the incoming voters alone elect.</summary>
    ElectByIncomingOnly,

    /// <summary>A configuration takes effect when it is committed, not when it is appended.</summary>
    ConfigFromCommit,

    /// <summary>A configuration whose entry was cut off stays in force.</summary>
    ConfigNotTakenBack,

    /// <summary>A leader that is not a voter, or no longer one, counts itself for commits.</summary>
    RemovedLeaderCounts,

    /// <summary>Learners are counted as voters.</summary>
    LearnerCounts,

    /// <summary>The joint configuration is left before it is committed.</summary>
    LeaveBeforeCommit,

    /// <summary>A replica that was created again votes before it holds everything that its
    /// predecessor may have acknowledged.</summary>
    JoinerVotes,

    /// <summary>A replica that was created again listens to leaders from before its predecessor was removed.</summary>
    JoinerWithoutTerm,

    /// <summary>An entry with a configuration leaves the log, and the configuration is nowhere else.</summary>
    MembersLeaveLog,

    /// <summary>A state transfer carries the configuration before the one that belongs to its state.</summary>
    StateTransferOlderMembers,

    /// <summary>A member stops campaigning once an entry removes it, although that entry is not committed
    /// yet.</summary>
    RemovedNeverCampaigns,

    /// <summary>A repair takes a block from a replica that may be behind or ahead, and checks only
    /// the block's own checksum.</summary>
    RepairFromAnotherVersion,

    /// <summary>A scrub takes the replicas' checksums when it reaches them, not as they were at its mark.</summary>
    ScrubAtDifferentIndexes,

    /// <summary>A block whose replicas differ is brought in line without waiting for writes
    /// to it that are under way.</summary>
    RewriteWithoutWaiting,

    /// <summary>The end of an image is taken from the leader's map, however old that map is.</summary>
    CutsForgotten,

    /// <summary>The log calls entries durable that are only in the device's cache.</summary>
    FlushSkipped,

    /// <summary>A follower appends entries without checking that its log matches the leader's up to there.</summary>
    NoPreviousEntryCheck,

    /// <summary>A follower that has voted for another candidate still renews the old leader's
    /// lease with merged heartbeats.</summary>
    LeaseRenewedAfterVote,

    /// <summary>A write that is merged with a block's content does not wait for earlier writes of the block.</summary>
    MergeWithoutWaiting,

    /// <summary>Space that was given up never becomes free.</summary>
    ExtentNeverFreed,

    /// <summary>An operation that a client began before its OSD lost the leadership is
    /// never given back to its pool.</summary>
    OperationKept,

    /// <summary>Space is free, and a unit may be written again, as soon as the tables in memory stop naming it; the
    /// records that say so are written a second later.</summary>
    ExtentReusedEarly,

    /// <summary>Entries take the log's last segments, too: nothing is kept for the cleaner and for metadata.</summary>
    NoLogReserve,

    /// <summary>Writes are accepted whether the store has room for them or not.</summary>
    NoStoreReserve,

    /// <summary>A replica accepts any record of the map, however old it is.</summary>
    StaleMapTaken,

    /// <summary>A leader believes a map from before a purge about images that its group does not know.</summary>
    PurgesForgotten,

    /// <summary>Monitors remember the outcome of every command for ever.</summary>
    OutcomesKept,

    /// <summary>The leading monitor decides an attempt although it may have forgotten the answer to its retry.
    /// </summary>
    ExpiredAttemptRuns,

    /// <summary>A client reports a refusal although an earlier attempt of the command may still take effect.</summary>
    OpenAttemptForgotten,

    /// <summary>The monitors accept the steps of a backup job that has lost its turn.</summary>
    LateJobAccepted,

    /// <summary>A worker gets a base that a recovery may have changed.</summary>
    UnsafeBaseUsed,

    /// <summary>A series keeps its folder and its base when the monitors' store goes back in time.</summary>
    SeriesSurvivesRestore,

    /// <summary>An OSD that was removed for good, and comes back, takes part in its groups as before.</summary>
    RemovedTakesPart,

    /// <summary>The log writes the record of an entry without waiting for a payload that lies outside the
    /// log.</summary>
    RecordBeforePayload,

    /// <summary>The place of an entry that leaves the log is free before the record that says so is durable.</summary>
    PlaceReusedEarly,

    /// <summary>The place of an entry that leaves the log stays taken for ever.</summary>
    PlaceNeverFreed,

    /// <summary>A follower serves reads without asking its leader first how far it has to apply.</summary>
    ReplicaReadUnasked,

    /// <summary>Followers learn of commits that their leader has not applied yet. A read from a follower may show data
    /// that a later read from the leader misses.</summary>
    FollowersAheadOfLeader,

    /// <summary>A leader reads data from its own device that only other replicas have made durable so far.</summary>
    EarlyWriteRead,

    /// <summary>A leader moves data home that only other replicas have made durable so far.</summary>
    EarlyWriteMoved,

    /// <summary>Monitors continue from a store that is older than the cluster's own knowledge.</summary>
    OldStoreServes,

    /// <summary>Monitors that miss a member serve clients although no OSD reports to them.</summary>
    SecondMapServes,

    /// <summary>The next owner of an image gets the next number, which an older store has given out before.</summary>
    GenerationsRepeat,

    /// <summary>An older store gives out ids of images and pools again, before it has heard from any OSD.</summary>
    IdsRepeat,

    /// <summary>Monitors that adopt the newest map continue with their own old epochs.</summary>
    EpochNotRaised,

    /// <summary>A recovery of the monitors that a crash has cut off takes no copy of the map any more.</summary>
    BegunRecoveryForgotten,

    /// <summary>A replica from which its group continues drops its log before it has moved home the data that only the
    /// log holds.</summary>
    RefoundedWithoutLog,

    /// <summary>A PG that continues from a damaged replica takes blocks whose place is unknown for holes.</summary>
    LostBlocksUnmarked,

    /// <summary>An object in a lost range gets no marks of its own when it is changed.</summary>
    ChangeEndsLostRange,

    /// <summary>A trimmed object is forgotten, but stays in its lost range.</summary>
    TrimLeavesLostRange,

    /// <summary>A damaged replica votes by an end that it had logged before the lost batches.</summary>
    EndsBeforeGap,

    /// <summary>A replica repeats a fork that a gap in its log has taken, and the child votes like a new one.</summary>
    ForgottenForkVotes,

    /// <summary>A state transfer sends only the written units of an object that has left a lost range.</summary>
    LostRangeSentAsChanges,

    /// <summary>A damaged replica applies its entries again while newer blocks are still in the log.</summary>
    SalvagedOverNewerBlocks,

    /// <summary>A lease lasts for the election time that its leader knows, which others may already have
    /// changed.</summary>
    LeaseByElectionTime,

    /// <summary>A leader requests state transfers for silent members, too, and always in the same order.</summary>
    StateTransferWithoutTurns,

    /// <summary>A state transfer waits for borrowed pages however long that takes.</summary>
    BorrowedPagesAwaitedForEver,

    /// <summary>A leader in a virtual machine assumes that its clock never stands still.</summary>
    StoppedClockTrusted,

    /// <summary>A watcher that was sent an earlier map is assumed to have the newest one.</summary>
    WatchersSkipChanges,

    /// <summary>The owner of an image does not note which objects it writes to, and
    /// assumes that they are empty.</summary>
    ObjectsUnnoted,

    /// <summary>A replica that its group contradicts goes on taking part, and no witness stops it before.</summary>
    DivergedReplicaKept,

    /// <summary>A replica that its group has gone on without is deleted unasked.</summary>
    DivergedReplicaDeleted,

    /// <summary>A replica that the map has let go is deleted before its other voters have heard the word.</summary>
    DeletedBeforeAsking,

    /// <summary>An OSD that has served on an old copy forgets that when it restarts.</summary>
    ServiceForgotten,

    /// <summary>An old copy's replica is deleted at once if its PG has moved, or has a newer incarnation.</summary>
    PassedCopyDeleted,

    /// <summary>An OSD that was away deletes a replica that has moved, although its PG has lost its data.</summary>
    StaleReplicaDeleted,

    /// <summary>An OSD takes every position that a witness names for its own.</summary>
    PositionsIgnored,

    /// <summary>A witness keeps one position for all shards of a peer.</summary>
    ShardsSharePosition,

    /// <summary>A shard that starts looks for all members at its own index, until it has a map.</summary>
    DealsForgotten,

    /// <summary>A shard waits until a shard with another index dials by itself.</summary>
    OtherShardNeverKnocked,

    /// <summary>A new deal also applies to OSDs that have replicas.</summary>
    BootedOsdsDealtAgain,

    /// <summary>Runs of a log have ascending numbers, which a copy reaches again.</summary>
    RunsCounted,

    /// <summary>An OSD takes every position of the present run for its own, although its memory is reverted.</summary>
    PresentRunTrusted,

    /// <summary>Replicas take part before any witness has confirmed the device.</summary>
    VotesBeforeAsking,

    /// <summary>Without monitors, OSDs that have all restarted confirm each other.</summary>
    CopiesConfirmCopies,

    /// <summary>A shard tells positions that are not durable yet.</summary>
    PositionToldEarly,

    /// <summary>A replica goes on with peers that have forgotten what it remembers of them.</summary>
    OverruledReplicaVotes,

    /// <summary>Zeros that should keep their space become holes.</summary>
    KeptZerosFreed,

    /// <summary>A single client of a front end may take all of its buffers.</summary>
    BudgetWithoutShares,

    /// <summary>An OSD counts as up as long as the monitors hear from it.</summary>
    UnreachableOsdKept,

    /// <summary>A monitor checks all PGs in a single turn of its reactor.</summary>
    LongWorkInOneStep,

    /// <summary>The map is encoded again for every watcher.</summary>
    MapEncodedForEach,

    /// <summary>A new monitor tells the others only about itself.</summary>
    FoundersUntold,

    /// <summary>A write fails when the file system beneath the device is full.</summary>
    FullFileSystemFails,

    /// <summary>A process continues after the kernel has dropped completions.</summary>
    LostCompletionsIgnored,

    /// <summary>A damaged batch of the log is lost, although later ones repeat it.</summary>
    EchoesUnread,

    /// <summary>A fenced host may open the image again at once.</summary>
    FenceForgotten,

    /// <summary>The last key of an encrypted image can be removed.</summary>
    LastKeyRemoved,

    /// <summary>Incomplete messages may take any amount of memory.</summary>
    HalfMessagesUnbounded,

    /// <summary>A comparison that differs leaves no trace. A repetition that arrives late may still write.</summary>
    DifferenceForgotten,

    /// <summary>A comparison does not wait for earlier writes of its block.</summary>
    ComparisonWithoutWaiting,

    /// <summary>The new owner of an image goes to work when the first PG knows of it.</summary>
    SessionsHalfOpen,

    /// <summary>A client does not learn from the answer to its OpenSession that the PG has split.</summary>
    DepthOfOpenIgnored,

    /// <summary>The monitors count the gate of a PG that has split during the round.</summary>
    SplitInRoundIgnored,

    /// <summary>A gateway executes writes that waited for a volume, although their host may have given them
    /// up.</summary>
    HostsUnproven,

    /// <summary>A read with a damaged block shows each block as it was at another moment.</summary>
    DamagedReadTorn,

    /// <summary>A client splits writes that it promises to keep whole.</summary>
    AtomicWriteSplit,

    /// <summary>A gateway executes I/O on a namespace that changed since the host identified it.</summary>
    NamespaceUnidentified,

    /// <summary>A gateway serves a host that has no secret and is in no trusted network.</summary>
    NvmeHostBelieved,

    /// <summary>A connection that came without a secret stays open when its host gets one.</summary>
    BelievedHostStays,

    /// <summary>A gateway leaves a host's writes in flight after its subsystem has lost the volume.</summary>
    WithdrawnHostWrites,

    /// <summary>Monitors plan copies up to the limit at which writes fail.</summary>
    RecoveryFillsUp,

    /// <summary>The copy of a missing replica stops at "nearly full", however full its peers are.</summary>
    MissingReplicaWaits,

    /// <summary>A start takes a stale block for the payload of a torn batch if their checksums are equal.</summary>
    StalePayloadTaken,

    /// <summary>A leader keeps an uncommitted entry that it cannot read.</summary>
    UnreadableEntryKept,

    /// <summary>An OSD that is much slower than its peers keeps its leaderships.</summary>
    OutlierLeads,

    /// <summary>An OSD whose device hangs stays up.</summary>
    HungDeviceStaysUp,

    /// <summary>Reads wait for a slow device although another replica leads by now.</summary>
    StuckReadsKept,

    /// <summary>An OSD that most of its peers have lost again and again keeps its leaderships.</summary>
    FlappingOsdLeads,

    /// <summary>Leaders give way to a preferred one that they have lost again and again.</summary>
    LostPeerPreferred,

    /// <summary>A relapse does not make an OSD's probation longer.</summary>
    ShunWithoutBackOff,

    /// <summary>A device counts as slow whatever those of its peers take.</summary>
    ShunWithoutPeers,

    /// <summary>A device counts as slow by its times under load.</summary>
    ShunWithoutTrial,

    /// <summary>A link counts as sound when small frames have passed it.</summary>
    SmallPingsTrusted,

    /// <summary>Writes of a stalled PG keep their buffers and operations, although the shard lacks them.</summary>
    StalledWritesKept,

    /// <summary>Writes keep their buffers for as long as the log takes no entries.</summary>
    ClosedLogAwaited,

    /// <summary>A PG that a closed log has stalled takes any number of writes before it has committed again.</summary>
    StalledPgTrustedAgain,

    /// <summary>Reads of a stalled PG keep their operations, although the shard lacks them.</summary>
    StalledReadsKept,

    /// <summary>A read takes its link's room before its PG has confirmed it.</summary>
    RoomTakenUnconfirmed,

    /// <summary>A confirmed read that has waited for room asks its PG again.</summary>
    WaitingReadConfirmedAgain,

    /// <summary>A PG takes and merges writes while those that it has given up may still be applied.</summary>
    GivenUpWritesOvertaken,

    /// <summary>A PG counts as stalled after a fixed time, however long writes usually wait.</summary>
    SlowPgTakenForStalled,

    /// <summary>A PG counts as stalled as soon as a write has waited twice as long as usual.</summary>
    MissedBatchTakenForStall,

    /// <summary>A client repeats all its requests to a stalled PG after each pause.</summary>
    StalledPgFlooded,

    /// <summary>Requests that wait for their turn may take all buffers, so that their link pauses.</summary>
    SharedLinkPaused,

    /// <summary>Requests to a stalled PG keep taking the room of other images.</summary>
    StalledImageTakesTurns,

    /// <summary>A client keeps its depth at a crowded shard, as older versions do.</summary>
    CrowdedShardFlooded,

    /// <summary>Answers that a guest does not read keep their buffers, however few are left.</summary>
    ScarceBuffersQueued,

    /// <summary>An image that closes ends links that other images use.</summary>
    SharedLinkClosed,

    /// <summary>Only one of its images learns that a link has ended.</summary>
    LostLinkToldOnce,

    /// <summary>A late reply counts for the request that has its slot now.</summary>
    LateReplyTaken,

    /// <summary>Followers pass no request on to their leader.</summary>
    NeverForwarded,

    /// <summary>A leader serves forwarded requests of any OSD.</summary>
    ForwardWithoutRights,

    /// <summary>Monitors ignore that OSDs have heard the owner of an image.</summary>
    OwnerAtOsdsIgnored,

    /// <summary>A client waits for a newer map however long that takes.</summary>
    MapAwaitedForEver,

    /// <summary>A client with an old map asks no follower to forward to a leader that the map does not name.</summary>
    UnknownLeaderAwaited,

    /// <summary>Following monitors hear of a committed map only with the next heartbeat.</summary>
    MapCommitNotAnnounced,

    /// <summary>A node is believed with any key that the authority has ever signed for its number.</summary>
    NodeKeyNotCompared,

    /// <summary>A change of keys misses state transfers, scrubs, and links in a handshake or behind a stuck
    /// one.</summary>
    OutdatedConnectionKept,

    /// <summary>An OSD goes on with the rights that a client had when its connection began.</summary>
    RightsKept,

    /// <summary>Monitors ask for the rights of a client when its command arrives, not when they decide it.</summary>
    RightsOfArrival,

    /// <summary>Any peer that knows the uuid of a node's device may give that node another key.</summary>
    NodeKeyReplaced,

    /// <summary>Frames are believed without a look at their tags.</summary>
    TagUnchecked,

    /// <summary>All frames of a connection are protected with the same nonce.</summary>
    NonceRepeated,

    /// <summary>A lane sends without using its credits up.</summary>
    CreditsIgnored,

    /// <summary>A lane hands a payload up before its direct parts have arrived.</summary>
    DirectPartNotAwaited,

    /// <summary>A replay takes the last batches of a log without a look at their payloads in the data region.</summary>
    TailUnchecked,

    /// <summary>A batch counts as durable although its payloads in the data region are not.</summary>
    BatchDurableBeforePayloads,

    /// <summary>The page of a dropped entry is used again before any batch proves that entry's batch.</summary>
    PageReusedUnproven,

    /// <summary>A fold frees the page of a patch, although its place page takes that page over.</summary>
    PageFreedTwice,

    /// <summary>A fold forgets the last patch of an object.</summary>
    PatchLostInFold,

    /// <summary>A snapshot that the map does not show yet counts as removed.</summary>
    UnknownSnapshotDead,

    /// <summary>A trim keeps a row although an earlier one serves its snapshot.</summary>
    EarlierRowIgnored,

    /// <summary>A write gets no promise for the blocks that it keeps.</summary>
    KeepsWithoutRoom,

    /// <summary>A change keeps blocks although the history is ahead of it.</summary>
    ReplayKeepsAgain,

    /// <summary>The discard of a hole makes a row.</summary>
    DiscardedHoleKept,

    /// <summary>A discard frees blocks that pending rows keep.</summary>
    KeptBlockDiscarded,

    /// <summary>A start does not mark the pages of histories.</summary>
    RebuildWithoutHistories,

    /// <summary>A fork renames objects whose blocks are still in the parent's log.</summary>
    ForkBeforeHome,

    /// <summary>A fork renames objects without their histories.</summary>
    ForkLeavesSheets,

    /// <summary>A fork changes the sums of place pages like those of checksum pages.</summary>
    ForkShiftsPlaceSum,

    /// <summary>A replay applies entries to objects that a split has given away.</summary>
    ReplayOutsideRange,

    /// <summary>A record names history pages that are not durable.</summary>
    HistoryNotFlushed,

    /// <summary>A fold overwrites or frees the page that a row takes.</summary>
    KeptPageStaysWithObject,

    /// <summary>A block that was covered during its move is overwritten at home.</summary>
    CoveredPageOverwritten,

    /// <summary>The log drops a discarded write whose row is only in memory.</summary>
    EntryOfPendingRowDropped,

    /// <summary>A record's version covers a discard whose rows are only in memory.</summary>
    VersionBeyondPendingRows,

    /// <summary>A replica serves snapshots by a map from before its trims.</summary>
    SnapshotServedByOlderMap,

    /// <summary>A replica takes trimmed histories without the epoch of their map.</summary>
    TrimEpochNotHandedOver,

    /// <summary>A state transfer leaves histories out.</summary>
    HistoryNotHandedOver,

    /// <summary>A state transfer looks for an object's rows before it reads the blocks.</summary>
    RowsListedBeforeBlocks,

    /// <summary>A state transfer replaces a block that is the last good copy of a snapshot's.</summary>
    LastKeptCopyReplaced,

    /// <summary>A row keeps the checksum that another replica has for the newer contents.</summary>
    RowWithNewerChecksum,

    /// <summary>A fold keeps the entries of a damaged checksum page without reading their blocks.</summary>
    StaleChecksumKept,

    /// <summary>A fold keeps those entries of a damaged checksum page that their blocks match.</summary>
    DamagedPageTrusted,

    /// <summary>A trim judges the rows of a removed snapshot without those of the snapshot before it.</summary>
    TrimWithoutOlderSnapshot,

    /// <summary>A trim does not rest for clients.</summary>
    TrimWithoutRest,

    /// <summary>A salvage keeps a block whose record may be lost as a hole.</summary>
    LostBlockKeptAsHole,

    /// <summary>A search for leaked pages frees all that it has not seen named, however many they are.</summary>
    LeaksNotCounted,

    /// <summary>A start hands out pages before it has read the place pages.</summary>
    RebuildNotAwaited,

    /// <summary>The scattered pages of discarded slots are never freed.</summary>
    ScatteredPagesNeverFreed,

    /// <summary>A move home frees the pages that it replaces before the object's record is in the log.</summary>
    ReplacedPageFreedEarly,

    /// <summary>A PG lets the log drop entries that its stored state has not applied.</summary>
    ReleasedBeyondStoredState,

    /// <summary>A scrub does not read the checksum pages and place pages that are cached.</summary>
    ScrubTrustsCache,

    /// <summary>A pass that has not folded enough patches is followed by the next one at once.</summary>
    FoldsWithoutRest,

    /// <summary>A salvage gives up an entry after one failed read.</summary>
    SalvageReadsOnce,

    /// <summary>A replica whose whole group the log has lost counts as empty.</summary>
    ObjectsWithoutLogIgnored,

    /// <summary>A replay skips batches between two gaps unless they call the first gap durable.</summary>
    BatchesBetweenGapsSkipped,

    /// <summary>A round of several gates raises the stamp without a hold.</summary>
    GroupWithoutHolds,

    /// <summary>A round counts a gate whose hold has broken.</summary>
    BrokenHoldCounted,

    /// <summary>A round accepts the second answer of a PG from another term than the first.</summary>
    GateOfAnotherTerm,

    /// <summary>A round goes on although its image was resized.</summary>
    ResizeInRoundIgnored,

    /// <summary>A snapshot is listed only when it is taken, not with its stamp.</summary>
    SnapshotListedLate,

    /// <summary>The lock of a snapshot ends by the wall clock alone.</summary>
    LockByWallClock,

    /// <summary>Each core of an owner has a gate of its own, which follows its own map.</summary>
    StampPerCore,

    /// <summary>A change that was held keeps the stamp that it found on arrival.</summary>
    HoldAndStampReadApart,

    /// <summary>A PG serves a snapshot although late changes can still enter it.</summary>
    SnapshotReadWithoutStamp,

    /// <summary>A leader does not raise stamps to the newest snapshot of its map.</summary>
    TakenIgnored,

    /// <summary>A leader chooses the stamp of a change before it waits, not when it is logged.</summary>
    StampChosenOnArrival,

    /// <summary>A PG serves a snapshot whose round has not ended.</summary>
    SnapshotReadBeforeTaken,

    /// <summary>The owner of a clone leaves out discards of objects that only an ancestor has.</summary>
    CloneDiscardSkipped,

    /// <summary>A Fill writes blocks that are no longer inherited.</summary>
    FillUnconditional,

    /// <summary>A Fill passes no gate, but has the stamp of its client's map.</summary>
    FillStamped,

    /// <summary>A discard that waited through a snapshot and a flatten enters that snapshot without a mask.</summary>
    FlatDiscardKeepsStamp,

    /// <summary>A discard of a part of an inherited block takes that block for zeros.</summary>
    EdgeWithoutFill,

    /// <summary>The repair of a difference does not tell a clone's zeros from its holes.</summary>
    InheritedBlockRewritten,

    /// <summary>A read takes inherited blocks for zeros if the clone has become flat meanwhile.</summary>
    AncestorsOfNewerMap,

    /// <summary>A PG does not note that a clone is flat.</summary>
    FlatForgotten,

    /// <summary>An owner reads from its parent without asking whether it still owns the clone.</summary>
    InheritedReadUnproved,

    /// <summary>A PG has one window of sequences for all writers of an image.</summary>
    WritersShareWindow,

    /// <summary>The stored session has the newest writer alone.</summary>
    WritersNotStored,

    /// <summary>A new writer leaves the sessions of ended writers open.</summary>
    SuccessorEndsNobody,

    /// <summary>The writers of a shared image leave a stray to the next writer that opens it.</summary>
    StrayLeftOpen,

    /// <summary>The planner passes over a pool of which only some PGs have split.</summary>
    HalfSplitUnplanned,

    /// <summary>A fence of one writer lifts the bans of others.</summary>
    OnlyOneBan,

    /// <summary>A replica serves reads of the objects that a split has given away.</summary>
    SplitServesOldRange,

    /// <summary>A write to the child's half is acknowledged, although its entry lies behind the split.</summary>
    WriteBehindSplit,

    /// <summary>The number of the pool's PGs decides which one clears the object at the end of a cut.</summary>
    CutByPoolCount,

    /// <summary>The child of a split gets no sessions.</summary>
    ForkWithoutSessions,

    /// <summary>A shard follows the record of a PG that one of its replicas has yet to fork.</summary>
    JoinUnderParent,

    /// <summary>A new replica begins without its PG's depth, and so repeats old splits.</summary>
    JoinerForks,

    /// <summary>A leader gives new blocks their plain CRC, as releases before 0.4.0 did.</summary>
    PlainSums,

    /// <summary>A scrub takes stored zeros for holes, and leaves lost ranges out.</summary>
    ScrubIgnoresHoles,

    /// <summary>A replica that misses the entry of a split makes no child.</summary>
    TransferDropsChild,

    /// <summary>A detach ends with the monitors' record, and leaves the PGs alone.</summary>
    DetachTellsNoPg,

    /// <summary>A request runs on behind the end of a piece of a device that has grown.</summary>
    SeamCrossed,

    /// <summary>The monitors rename an image or snapshot that a driver finds by its name.</summary>
    ClaimRenamed,

    /// <summary>The removal of an NVMe host ends when the monitors have noted it.</summary>
    RemovalNotAwaited,

    /// <summary>The removal of an NVMe host succeeds before the PGs have logged its epoch.</summary>
    WithdrawalNotLogged,

    /// <summary>An OSD judges readers by its map alone.</summary>
    LoggedWithdrawalIgnored,

    /// <summary>The stored form of a session lacks its withdrawal.</summary>
    WithdrawalNotStored,

    /// <summary>A gateway reads the inherited blocks of a clone's snapshot without asking the clone's PG.</summary>
    WithdrawnCloneInherits,

    /// <summary>A reservation for exclusive access succeeds before the PGs have logged its epoch.</summary>
    ReservationSparesReads,

    /// <summary>The monitors take no configuration from replicas that the map does not name.</summary>
    MovesForgotten,

    /// <summary>OSDs give replicas up by the members in a recovered map, which no leader has confirmed.</summary>
    RecoveredMembersTrusted,

    /// <summary>'mon recover' takes a map although a newer one is known, or may be on an absent OSD.</summary>
    LastChangesDropped,

    /// <summary>After 'mon recover', gateways get the old store's secrets, although they had changed.</summary>
    OldSecretsServed,

    /// <summary>Complete replicas are deleted because a recovered map has left them.</summary>
    RivalGroupDeleted,

    /// <summary>A PG with one copy waits for an OSD that is down, although another one could take its data.</summary>
    SingleCopyHeldBack,

    /// <summary>A replica without its records is deleted although its PG lists it as diverged or restored.</summary>
    ListedRemainsDeleted,

    /// <summary>A detach ends the writers of the moment, on whichever host.</summary>
    DetachFencesOwner,

    /// <summary>Unfinished reads keep the buffers that their other replies need.</summary>
    LastBuffersKept,

    /// <summary>A server whose attachment has ended gets the image again.</summary>
    EndedAttachmentReturns,

    /// <summary>Writes never wait for a state transfer that they outrun.</summary>
    TransferUnpaced,

    /// <summary>A leader proposes new data beyond the room that its voters have granted.</summary>
    GrantsIgnored,

    /// <summary>A voter that its PG can spare takes entries beyond its room.</summary>
    SpareOverbooks,

    /// <summary>Every follower that lags counts as spare, even if the others are no majority.</summary>
    AllFollowersSpare,

    /// <summary>A trim gets no promise for the blocks that snapshots keep.</summary>
    TrimCostsNothing,

    /// <summary>A leader that has committed nothing reads blocks that its unapplied entries change.</summary>
    ReadIgnoresUnapplied,

    /// <summary>A state without a removed image does not say by which map that was left out.</summary>
    TransferForgetsPurgeEpoch,

    /// <summary>A replica without room keeps outdated objects until the state transfer comes to them.</summary>
    OutdatedObjectsKept,

    /// <summary>A leader without room refuses a change before health shows why.</summary>
    RefusalUnexplained,

    /// <summary>The first write of an incoming host leaves the older attachments.</summary>
    SupersededHostStays,

    /// <summary>A host without an attachment gets an attached image.</summary>
    UnattachedHostWrites,

    /// <summary><c>mon recover</c> drops the OSDs that the restored monitors have added, and does not ask.</summary>
    AddedOsdsDropped,

    /// <summary>Whoever manages some pool may change any empty subsystem.</summary>
    SubsystemOwnerIgnored,

    /// <summary>A tenant may change records of other pools.</summary>
    TenantChangesForeign,

    /// <summary>A tenant may fill a whole common table.</summary>
    TenantPartIgnored,

    /// <summary>A tenant may raise speed limits, and shorten grace times.</summary>
    TenantLiftsLimits,

    /// <summary>A tenant may use any NQN.</summary>
    TenantNamesFree,

    /// <summary>A tenant sees the other readers of a common template.</summary>
    TenantSeesReaders,

    /// <summary>The map of a limited key has the names of hosts and racks.</summary>
    TenantSeesHosts,

    /// <summary>A batch goes to a segment while that is being prewritten.</summary>
    BatchRacesPrewrite,

    /// <summary>The oldest segment of a log is prewritten.</summary>
    LiveSegmentPrewritten,

    /// <summary>Units can be allocated while they are being prewritten.</summary>
    UnitRacesPrewrite,

    /// <summary>A PG serves a snapshot without its stamp although a writer of the map has yet to reach it.</summary>
    UnopenedWriterIgnored,

    /// <summary>A scrub takes blocks with equal plain CRCs for equal.</summary>
    ScrubTrustsPlainCrcs,

    /// <summary>A scrub does so for the blocks that only snapshots have.</summary>
    ScrubTrustsKeptCrcs,

    /// <summary>A scrub does so in an object that is written meanwhile.</summary>
    ScrubSkipsBusyContents,

    /// <summary>A scrub leaves a block its plain CRC although all versions of the block have the same.</summary>
    SelfCheckedCrcKept,

    /// <summary>An upgraded cluster waits for its regular scrubs.</summary>
    UpgradeWithoutScrub,

    /// <summary>A monitor replaces a watcher's map by one that lacks changes: lagging, stale or kept.</summary>
    LaggingMonitorSendsMap,

    /// <summary>A promotion rolls back only the first image of a group.</summary>
    PromoteHalfGroup,

    /// <summary>A demoted cluster takes its images back without force, although its heir may have them.</summary>
    DemotedPromotesItself,

    /// <summary>A worker gets the images of a mirror although it has lost its turn.</summary>
    WorkerNotFenced,

    /// <summary>A channel sends more than its window.</summary>
    WindowIgnored,

    /// <summary>A backup is listed while its packs are still being uploaded.</summary>
    ManifestBeforePacks,

    /// <summary>A worker deletes files of any turn, before the monitors have accepted its catalog.</summary>
    PruneWithoutTurn,

    /// <summary>The catalog that was written last counts, not the one with the highest turn.</summary>
    LateCatalogListed,

    /// <summary>A worker goes on in a folder in which a copy of its cluster has written.</summary>
    ForeignHeadAdopted,

    /// <summary>A layer does not record the blocks that have become zeros.</summary>
    ZerosLeftOut,

    /// <summary>A backup of a grown image keeps what its layers hold beyond the previous size.</summary>
    ShrinkForgotten,

    /// <summary>A backup builds on layers whose packs are gone.</summary>
    MissingPackIgnored,

    /// <summary>A backup goes on from a checkpoint of other snapshots.</summary>
    CheckpointOfOtherSnapshot,

    /// <summary>A hidden backup is deleted while a reader pins it.</summary>
    PinsIgnored,

    /// <summary>A mirror ignores the blocks that an unfinished cycle has changed.</summary>
    ResumeOtherBackup,

    /// <summary>A restore or mirror keeps local data where the backup has none.</summary>
    HolesNotZeroed,

    /// <summary>New bytes of a channel pass those that wait.</summary>
    BacklogOvertaken,

    /// <summary>Emptied slots count as taken again when a move ends without freeing them.</summary>
    EmptiedSlotsRecounted,

    /// <summary>A replica of a pair gets a permit while the other one holds one.</summary>
    PermitForBoth,

    /// <summary>A replica that was left behind gets a permit.</summary>
    PermitForLearner,

    /// <summary>A replica takes over in its next term, whichever term its permit names.</summary>
    PermitOfAnyTerm,

    /// <summary>A late request lowers the term of the stored permit.</summary>
    PermitTermGoesBack,

    /// <summary>The monitors forget a permit's holder before the map has the voters that came of it.</summary>
    PermitSettledEarly,

    /// <summary>A replica uses its permit although a third voter has joined since.</summary>
    PermitNotRechecked,

    /// <summary>A replica takes over while its leader may still hold a lease.</summary>
    LeaseNotAwaited,

    /// <summary>Monitors that may have forgotten a permit give the next one.</summary>
    PermitsSurviveRestore,

    /// <summary>The voter that stays in a pair leads the replacement of the other.</summary>
    StayingVoterLeadsMove,

    /// <summary>A leader that has left a pair waits for a voter whose disk hangs.</summary>
    LeftLeaderStays,

    /// <summary>A PG keeps the sessions of images whose strands have left it.</summary>
    ForeignSessionsKept,

    /// <summary>A child gets no sessions of banded images.</summary>
    ChildMissesSession,

    /// <summary>A client numbers its writes from 1 again when a strand moves to a child.</summary>
    MoveResetsWindow,

    /// <summary>A PG that is deeper than the band of an image neither cuts nor removes it.</summary>
    FreeingSkipsChild,

    /// <summary>Every store gives its first banded image the same id.</summary>
    JumpNotRandom,

    /// <summary>A client takes a renewal that its batch has not granted for the end of its ownership.</summary>
    FastRenewalFences,

    /// <summary>Two commands for one image share a commit.</summary>
    BatchRepeatsImage,

    /// <summary>A client does not name its images when its narrow watch moves to another monitor.</summary>
    UnaskedIsRemoved,

    /// <summary>A PG confirms the session of an image whose strand has left it.</summary>
    ForeignOpenAgreed,

    /// <summary>A parent forgets the sessions of moving strands before its child has them.</summary>
    SessionsDroppedBeforeFork,

    /// <summary>A PG reports the cut of an image whose strand has left it.</summary>
    ForeignReportsCut,

    /// <summary>A move writes its record without a flush of its copies and tables.</summary>
    MoveRecordedUnflushed,

    /// <summary>A shard without monitors keeps its leaderships, although its peers have a newer map.</summary>
    OldMapLeads,

    /// <summary>A state transfer replaces the last sound history of an object.</summary>
    LastHistoryReplaced,

    /// <summary>A replica that is backfilled supplies a lost snapshot whose stamp it has never applied.</summary>
    MissedSnapshotRescued,

    /// <summary>A replica that is backfilled supplies a snapshot of an object that the transfer has removed.</summary>
    RemovedObjectRescued,

    /// <summary>A replica that saves a history keeps only its own rows, although it has missed changes.</summary>
    MissedChangesNotKept,

    /// <summary>A new replica goes without a snapshot's data although a voter has not answered.</summary>
    SilentVoterNotAwaited,

    /// <summary>A replica calls a block bad whose checksum page it has yet to repair.</summary>
    ChecksumsNotAwaited,

    /// <summary>A block is given up although an outdated replica has it.</summary>
    OutdatedCopyNotAsked,

    /// <summary>A block of an outdated replica is taken whatever its checksum.</summary>
    OutdatedCopyTrusted,

    /// <summary>A shard answers a knock only when its old connection, attempt or pause has ended.</summary>
    KnockAnsweredLate,

    /// <summary>A replica takes the tail that its start has cut off for torn, and has no doubt.</summary>
    CutTailTrusted,

    /// <summary>A start has no doubt about the tail that an interrupted start has cut off.</summary>
    InterruptedCutForgotten,

    /// <summary>A replica forgets the term and the vote in a tail that was cut off.</summary>
    CutVoteForgotten,

    /// <summary>A candidate counts a doubtful vote like any other.</summary>
    DoubtfulVoteCounts,

    /// <summary>A replica of a pair goes on alone although it is in doubt.</summary>
    DoubterGoesAlone,

    /// <summary>A starting replica's wait for its voters runs out before the OSD can be reached.</summary>
    PatienceFromStart,

    /// <summary>The delayed first write of an NBD connection is done although another has written since.</summary>
    UnreadWritesPassed,

    /// <summary>An NBD client gets a writable export although another connection still writes.</summary>
    DeadWritesPassed,

    /// <summary>An OSD writes to a disk that it has taken before the former machine has noticed that.</summary>
    DiskTakenAtOnce,

    /// <summary>An OSD takes a disk that the former machine has not released.</summary>
    DiskInUseTaken,

    /// <summary>An OSD trusts its mark on a disk although another machine has tried for it since.</summary>
    DiskContenderIgnored,

    /// <summary>A worker trusts for good that the description which it has written is still there.</summary>
    DescriptionNotReadBack,

    /// <summary>A primary goes on building on a pack that a standby cannot read.</summary>
    StandbyFindingIgnored,

    /// <summary>A backup does not note which blocks an encrypted clone inherits.</summary>
    OriginsLeftOut,

    /// <summary>An heir's backup names packs that it has not copied.</summary>
    RefusedCopyIgnored,

    /// <summary>A verification does not mark the backups whose data it cannot read.</summary>
    DamageNotMarked,

    /// <summary>An idle series counts as protected anew although its images have changed.</summary>
    ChangeOverlooked,

    /// <summary>The files of a series are taken to have moved with its repository.</summary>
    MovedRepositoryTrusted,
}

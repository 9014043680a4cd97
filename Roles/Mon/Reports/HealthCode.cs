using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>One thing that can be wrong with a cluster: how bad it is and what to do. All codes are defined here; a
/// test writes the list in docs/reference/health.md.</summary>
internal sealed class HealthCode
{
    /// <summary>The page of the manual that leads out of a lack of free space.</summary>
    public const string RoomPage = "docs/operate/full.md";

    private const string MakeRoom = "remove snapshots or images and empty the trash ('fastblock image du POOL' shows "
        + "what each frees). A trim frees only blocks that no snapshot keeps. See " + RoomPage;

    private static readonly List<HealthCode> Known = [];

    public static readonly HealthCode MonDown = new("MON_DOWN", HealthLevel.HealthWarn,
        "{0} of {1} monitors [does|do] not take part",
        "check its log, and start it ('fastblock join' on its host). Without a majority commands stop, running "
            + "clients go on, and pools with 2 replicas survive no further failure. If it is lost for good, remove it "
            + "('fastblock mon rm', or 'fastblock host rm'), and replace it with 'fastblock mon add' or a host that "
            + "joins");

    public static readonly HealthCode MonSplitBrain = new("MON_SPLIT_BRAIN", HealthLevel.HealthErr,
        "{0} [monitor has|monitors have] gone on alone, so the cluster has two maps",
        "run 'fastblock status' with --mon for each side, and keep the side that shows the OSDs up. Back the "
            + "other side up, repeat the changes that only it has ('fastblock events'), stop it, and erase its "
            + "monitors' devices. Do not follow the advice of MON_DOWN, which would only hide the second map");

    public static readonly HealthCode MonStoreOld = new("MON_STORE_OLD", HealthLevel.HealthErr,
        "the monitors' store is older than the cluster, and nothing is served from it",
        "run 'fastblock mon recover', which takes the newest map from the OSDs. Running clients continue "
            + "meanwhile");

    public static readonly HealthCode MonEven = new("MON_EVEN", HealthLevel.HealthWarn, "{0} monitors: an even number",
        "add one, so that one more may be down. The third comes with the next host that joins ('fastblock "
            + "token'), others with 'fastblock mon add'");

    // For information, like the next one: the cluster is as safe as it was set up to be.
    public static readonly HealthCode MonCouldBeSafer = new("MON_COULD_BE_SAFER", HealthLevel.HealthOk,
        "there is one monitor, although the cluster has hosts for three",
        "repeat 'fastblock join' with a new token on two hosts, or see 'fastblock mon add'; until then keep a "
        + "'fastblock mon backup'");

    public static readonly HealthCode PoolCouldBeSafer = new("POOL_COULD_BE_SAFER", HealthLevel.HealthOk,
        "{0} pool[|s] could be safer with the hosts that the cluster has now",
        "run the command that each line names. With --check it shows how much would be copied");

    public static readonly HealthCode PoolFewPgs = new("POOL_FEW_PGS", HealthLevel.HealthOk,
        "{0} pool[|s] [has|have] too few PGs for [its|their] OSDs or [its|their] data",
        "remove the cause that each line names");

    public static readonly HealthCode PoolWithoutBands = new("POOL_WITHOUT_BANDS", HealthLevel.HealthOk,
        "{0} pool[|s] [has|have] many images that each take memory in every PG",
        "give new images a band with 'fastblock pool set POOL --bands on'");

    public static readonly HealthCode ImageNarrow = new("IMAGE_NARROW", HealthLevel.HealthOk,
        "{0} image[|s] [is|are] too large for [its|their] PGs, and can fill some OSDs early",
        "make a copy with 'fastblock image cp'. It lies in more PGs, but has no snapshots, limits and rights");

    public static readonly HealthCode OsdUneven = new("OSD_UNEVEN", HealthLevel.HealthOk,
        "{0} OSD[|s] fill[s|] [its|their] shards unevenly, and will be full early",
        "run 'fastblock osd remake' for one after the other. A pool had too few PGs when it came to them");

    // For information: a half-split pool is as safe as any other.
    public static readonly HealthCode SplitWaits = new("SPLIT_WAITS", HealthLevel.HealthOk,
        "the splits of {0} pool[|s] wait",
        "wait until the PG is clean. If a log lacks free space, add OSDs or remove images");

    public static readonly HealthCode MonChanging = new("MON_CHANGING", HealthLevel.HealthWarn,
        "{0} monitor[|s] [is|are] joining or leaving",
        "wait some seconds. If it stays, start the one that joins, or bring a majority of the others back");

    public static readonly HealthCode OsdDown = new("OSD_DOWN", HealthLevel.HealthWarn, "{0} OSD[|s] [is|are] down",
        "check their logs ('journalctl -u fastblock-osd@N'), and start them: 'fastblock join' on their host does "
            + "that. 'fastblock osd ls' shows their disks");

    public static readonly HealthCode OsdOut = new("OSD_OUT", HealthLevel.HealthWarn,
        "{0} OSD[|s] [was|were] silent for long and [has|have] been put out",
        "start them, and they come back in. Meanwhile their data are backfilled on the others. If they are lost, "
            + "remove them with 'fastblock osd rm', and a lost host with 'fastblock host rm'");

    public static readonly HealthCode OsdUnreachable = new("OSD_UNREACHABLE", HealthLevel.HealthWarn,
        "{0} OSD[|s] [is|are] up and [is|are] not reached by others that share PGs with [it|them]",
        "check the network between them, and whether each OSD is started with a --cluster-address that the "
            + "others reach");

    public static readonly HealthCode OsdHung = new("OSD_HUNG", HealthLevel.HealthWarn,
        "{0} OSD[|s] [is|are] down because [its|their] device has not answered for 20 s",
        "check the device and its path (dmesg, smartctl). The OSD comes back by itself when the device answers, "
            + "and is put out like a dead one otherwise");

    public static readonly HealthCode OsdSlow = new("OSD_SLOW", HealthLevel.HealthWarn,
        "{0} OSD[|s] [has|have] a device that was much slower than those of [its|their] peers within the last minute",
        "check the device (dmesg, smartctl), while other OSDs lead their PGs. To replace it, add an OSD, run "
            + "'fastblock osd out', and remove the slow one when it is empty. For a device that is slow by design, "
            + "raise osd.outlier_ms");

    public static readonly HealthCode OsdLagging = new("OSD_LAGGING", HealthLevel.HealthWarn,
        "{0} OSD[|s] answered other OSDs much later than [its|their] peers within the last minute",
        "check whether the OSD gets its cores ('fastblock doctor', limits of its cgroup, swapping), and whether "
            + "the network of its host loses packets. Meanwhile other OSDs lead their PGs");

    public static readonly HealthCode OsdFlapping = new("OSD_FLAPPING", HealthLevel.HealthWarn,
        "{0} OSD[|s] keep[s|] going away and coming back",
        "check their logs for crashes, and their host for pauses. Other OSDs lead their PGs until a minute after "
            + "the last outage");

    // For information: the cause is over, and this may last for an hour.
    public static readonly HealthCode OsdShunned = new("OSD_SHUNNED", HealthLevel.HealthOk,
        "{0} OSD[|s] [is|are] well again, and get[s|] no leadership yet",
        "nothing to do: the wait doubles with each relapse, up to an hour");

    public static readonly HealthCode LargePacketsLost = new("LARGE_PACKETS_LOST", HealthLevel.HealthWarn,
        "{0} link[|s] between OSDs [carries|carry] small packets, but no large ones",
        "give the interfaces of these hosts and the switches between them the same MTU; 'fastblock doctor' tries it");

    public static readonly HealthCode ClientCutOff = new("CLIENT_CUT_OFF", HealthLevel.HealthWarn,
        "{0} client[|s] [does|do] not reach all OSDs",
        "check firewall, routes and MTU between the client and these OSDs: run 'fastblock doctor' on the "
            + "client's host. Meanwhile its I/O takes a slower way through other replicas, or waits if it reaches none");

    public static readonly HealthCode OwnerCutOff = new("OWNER_CUT_OFF", HealthLevel.HealthWarn,
        "{0} image[|s] [has|have] an owner that reaches OSDs, but no monitor",
        "check the network between it and the monitors. It keeps its image, but learns of no change in the "
            + "cluster");

    public static readonly HealthCode HostInTwoRacks = new("HOST_IN_TWO_RACKS", HealthLevel.HealthWarn,
        "{0} host[|s] [has|have] OSDs in different racks",
        "find its OSDs with 'fastblock osd ls', and give them the machine's rack with 'fastblock osd move' and "
            + "--rack");

    public static readonly HealthCode OsdOnOtherHost = new("OSD_ON_OTHER_HOST", HealthLevel.HealthWarn,
        "{0} OSD[|s] run[s|] on another machine than the one that [it|they] count[s|] for",
        "run 'fastblock osd move ID --host NAME', with --rack if the machine stands in another one. Until then "
            + "two replicas may be on one machine");

    public static readonly HealthCode OsdNoMargins = new("OSD_NO_MARGINS", HealthLevel.HealthErr,
        "{0} OSD[|s] [has|have] an old format, in which a guest can make the disk look like a member of a RAID or ZFS",
        "on its host, run 'fastblock osd remake ID'. If its data cannot move, add a disk first");

    public static readonly HealthCode ClusterFlags = new("CLUSTER_FLAGS", HealthLevel.HealthWarn,
        "{0} switch[|es] [is|are] set that keep[s|] the cluster from healing itself",
        "when the work is done: 'fastblock cluster unset noout' and 'fastblock cluster unset norebalance'");

    public static readonly HealthCode OsdDeviceReplaced = new("OSD_DEVICE_REPLACED", HealthLevel.HealthErr,
        "{0} OSD[|s] came with a device that is not [its own|theirs]",
        "make it a new OSD: give it to the option --disks of 'fastblock join' on its host, or to 'fastblock osd "
            + "mkfs'. An emptied device does not become an old OSD again");

    public static readonly HealthCode OsdRestored = new("OSD_RESTORED", HealthLevel.HealthWarn,
        "{0} OSD[|s] [was|were] started on an old copy of [its|their] device",
        "wait until their replicas are backfilled from the others, then run 'fastblock osd clear-mark ID'. A PG "
            + "without a majority of others waits for 'fastblock pg recover'");

    public static readonly HealthCode OsdCouldGrow = new("OSD_COULD_GROW", HealthLevel.HealthOk,
        "{0} OSD[|s] [does|do] not use all of [its|their] enlarged device",
        "run 'fastblock osd grow ID', which takes the added space, or says what prevents that");

    public static readonly HealthCode OsdCorruption = new("OSD_CORRUPTION", HealthLevel.HealthWarn,
        "{0} OSD[|s] found damaged data on [its device|their devices] since [it|they] [was|were] started",
        "check the device (dmesg, smartctl), and replace it if there is more. The damage is repaired by itself "
            + "if another replica has the data. This ends when the OSD is restarted");

    public static readonly HealthCode PgDamaged = new("PG_DAMAGED", HealthLevel.HealthWarn,
        "{0} PG[|s] [has|have] damaged blocks that are not repaired yet",
        "wait a moment. If it stays, read the OSDs' logs. Then bring back the OSD with a good copy, remove it if "
            + "it is lost for good, or replace a device that keeps failing");

    public static readonly HealthCode ChecksumsOld = new("CHECKSUMS_OLD", HealthLevel.HealthWarn,
        "the scrub of old blocks after an upgrade has made no progress for an hour",
        "bring back missing replicas, since each PG needs all of them to scrub. 'fastblock pg ls' shows how far "
            + "it is");

    public static readonly HealthCode ObjectUnrepairable = new("OBJECT_UNREPAIRABLE", HealthLevel.HealthErr,
        "{0} PG[|s] [has|have] blocks without a good copy, or objects whose replicas differ",
        "find the blocks in the OSDs' logs, and restore that part of the image from a backup, or remove each "
            + "snapshot whose export fails. If only their checksums are lost, salvage them with 'fastblock pg recover "
            + "PG --damaged'. Replicas that differ are brought in line by 'fastblock pg scrub', unless no majority has "
            + "the same");

    public static readonly HealthCode OsdLostData = new("OSD_LOST_DATA", HealthLevel.HealthErr,
        "{0} OSD[|s] [has|have] lost replicas that [it|they] should hold",
        "wait for the backfill, since the device was emptied or damaged. If the other replicas are no majority, "
            + "keep the OSD, and see what is left with 'fastblock pg recover --all'");

    public static readonly HealthCode PgNoQuorum = new("PG_NO_QUORUM", HealthLevel.HealthErr,
        "{0} PG[|s] [has|have] no majority that the monitors can see: no I/O to [it|them], unless the OSDs that "
            + "are down have only lost the monitors",
        "bring their OSDs back, which 'fastblock pg ls' lists. If they run, check their network. If they are "
            + "lost for good or have old copies, see 'fastblock pg recover --help'");

    public static readonly HealthCode OsdAwaited = new("OSD_AWAITED", HealthLevel.HealthErr,
        "PGs wait for {0} OSD[|s] that may have the only intact copy of the last writes before a crash",
        "start the OSD; if it is lost for good, 'fastblock osd rm ID --force' lets the PGs go on, and loses those "
            + "writes only if another disk has corrupted them");

    public static readonly HealthCode PgCannotWrite = new("PG_CANNOT_WRITE", HealthLevel.HealthErr,
        "{0} PG[|s] take[s|] no writes, although most of [its|their] OSDs are up",
        "mend one of the two replicas that have a fault at once. The other codes name the faults, and 'fastblock "
            + "pg map' the OSDs");

    public static readonly HealthCode PgDiverged = new("PG_DIVERGED", HealthLevel.HealthErr,
        "{0} PG[|s] may have gone on without writes that one of [its|their] replicas has",
        "run 'fastblock pg recover PG', which shows both sides. Continue from that replica with --from, or give "
            + "it up with --discard. Until then it is kept, and takes no part");

    public static readonly HealthCode PgDataLossAccepted = new("PG_DATA_LOSS_ACCEPTED", HealthLevel.HealthWarn,
        "{0} PG[|s] [was|were] recovered with accepted data loss",
        "check the file systems and restore what is missing; then 'fastblock pg recover PG --clear-mark'");

    public static readonly HealthCode PgInactive = new("PG_INACTIVE", HealthLevel.HealthWarn,
        "{0} PG[|s] [has|have] no leader at present",
        "wait a second for an election. If it stays, check the logs of their OSDs, and see 'fastblock pg recover "
            + "--help'");

    // A warning: a script that restarts one server after the other must not mistake this state for healthy.
    public static readonly HealthCode PgUnknown = new("PG_UNKNOWN", HealthLevel.HealthWarn,
        "{0} PG[|s]: not known yet how [it|they] [is|are]",
        "wait a second: the leading monitor is new, and not all OSDs have reported to it yet");

    public static readonly HealthCode PgDegraded = new("PG_DEGRADED", HealthLevel.HealthWarn,
        "{0} PG[|s] [misses|miss] a replica",
        "bring the missing OSDs back, or add new ones for those that were removed, and wait for the backfill; "
            + "data is safe as long as a majority stays, or the OSDs of PG_ALONE");

    public static readonly HealthCode PgAlone = new("PG_ALONE", HealthLevel.HealthWarn,
        "{0} OSD[|s] [has|have] the only current copy of PGs",
        "keep these OSDs running, and bring the other replicas back or replace them; the PGs wait while their only "
            + "copy is down, and lose the newest writes if it is destroyed");

    public static readonly HealthCode NoTieBreaker = new("NO_TIE_BREAKER", HealthLevel.HealthWarn,
        "{0} pool[|s] with 2 replicas would stop if one host failed", TieBreaker.Advice);

    public static readonly HealthCode PgCreating = new("PG_CREATING", HealthLevel.HealthWarn,
        "{0} PG[|s] [is|are] being made",
        "wait a moment. If it stays, not enough of their OSDs are up");

    public static readonly HealthCode PgRecovering = new("PG_RECOVERING", HealthLevel.HealthOk,
        "{0} PG[|s] [is|are] being copied to other OSDs", "nothing to do: 'fastblock status' shows how much is left");

    public static readonly HealthCode RecoveryStalled = new("RECOVERY_STALLED", HealthLevel.HealthWarn,
        "the backfill of {0} replica[|s] has not come further for 10 minutes",
        "see whether their OSDs and the leaders of the PGs reach each other on the cluster network; 'fastblock osd "
            + "out' gives those moves up");

    public static readonly HealthCode RecoveryNoRoom = new("RECOVERY_NO_ROOM", HealthLevel.HealthWarn,
        "{0} PG[|s] [is|are] not copied, since the OSDs that should hold [it|them] lack free space",
        "add OSDs, bring lost ones back, lower the weight of the OSD, or " + MakeRoom);

    public static readonly HealthCode PgMisplaced = new("PG_MISPLACED", HealthLevel.HealthOk,
        "{0} PG[|s] wait[s|] to be moved to where [it|they] should be",
        "nothing to do, a few move at a time; if none do, look for RECOVERY_NO_ROOM, or for norebalance");

    public static readonly HealthCode PoolTooFewDomains = new("POOL_TOO_FEW_DOMAINS", HealthLevel.HealthWarn,
        "{0} pool[|s] [has|have] fewer failure domains with OSDs that are in than replicas",
        "add OSDs of the pool's class on other hosts (or racks), or bring those back that are out: what has no other "
            + "place stays where it is");

    public static readonly HealthCode OsdFull = new("OSD_FULL", HealthLevel.HealthErr,
        "{0} OSD[|s] [is|are] full: writes of new blocks to [its|their] PGs fail; reads go on, and so do "
            + "overwrites and trims of "
            + "blocks that no snapshot needs",
        "add OSDs, enlarge them ('fastblock osd grow'), free the file system if a sparse file has filled it, or "
            + MakeRoom);

    public static readonly HealthCode OsdNearFull = new("OSD_NEARFULL", HealthLevel.HealthWarn,
        "{0} OSD[|s] [is|are] nearly full", "add OSDs, or " + MakeRoom);

    // For information: the shortage may be over, and has a code of its own while it lasts.
    public static readonly HealthCode WritesRefused = new("WRITES_REFUSED", HealthLevel.HealthOk,
        "{0} OSD[|s] [has|have] refused requests for lack of space within the last hour",
        "check the guests that have got ENOSPC. 'fastblock events' names the full OSD, which may be another "
            + "replica of the PG. If it names none, see OSD_RECORDS and " + RoomPage);

    public static readonly HealthCode OsdRecords = new("OSD_RECORDS", HealthLevel.HealthWarn,
        "{0} OSD[|s] [is|are] short of space for the records of images and objects",
        "remove images and empty the trash, add OSDs, or replace these with larger ones; every image costs each PG "
            + "of its pool a session, so put further images into a pool with fewer PGs");

    public static readonly HealthCode OsdMemory = new("OSD_MEMORY", HealthLevel.HealthWarn,
        "{0} [host or OSD|hosts or OSDs] need[s|] over half of [its|their] memory for the records of images and "
            + "objects",
        "give them more memory, add OSDs on other hosts, or remove images and empty the trash; an OSD that runs out "
            + "of memory ends");

    public static readonly HealthCode MonStore = new("MON_STORE", HealthLevel.HealthWarn,
        "a monitor's store is short of space",
        "remove snapshots, labels or images; or replace one monitor after the other: 'fastblock mon add' with a "
            + "larger --size, up to 4G, then 'fastblock mon rm'");

    public static readonly HealthCode PoolQuota = new("POOL_QUOTA", HealthLevel.HealthWarn,
        "{0} pool[|s] [has|have] used 85 % of [its|their] quota or more; a full one takes no new data",
        "raise it with 'fastblock pool set POOL --max-used SIZE', or " + MakeRoom);

    public static readonly HealthCode NoRoomForLoss = new("NO_ROOM_FOR_LOSS", HealthLevel.HealthWarn,
        "{0} host[|s] hold[s|] data that would not fit on the others, so PGs would stay degraded after [its|their] loss",
        "add OSDs, or " + MakeRoom);

    public static readonly HealthCode OwnerSilent = new("OWNER_SILENT", HealthLevel.HealthOk,
        "{0} image[|s] [has|have] an owner that was not heard lately",
        "nothing to do: the next one that opens the image takes it over");

    public static readonly HealthCode ImageUnfinished = new("IMAGE_UNFINISHED", HealthLevel.HealthWarn,
        "{0} image[|s] [was|were] left unfinished by an import, a copy or a rollback",
        "repeat the command, which goes on where it ended. Or remove a new image, and roll another one back to a "
            + "snapshot. Until then no client can open them");

    public static readonly HealthCode SnapshotLate = new("SNAPSHOT_LATE", HealthLevel.HealthWarn,
        "{0} schedule[|s] [has|have] missed two snapshots or more, or take[s|] none in a full pool",
        "remove the cause that is named; the schedule then catches up with one snapshot");

    public static readonly HealthCode BackupLate = new("BACKUP_LATE", HealthLevel.HealthWarn,
        "{0} volume[|s] [has|have] missed two backups or more",
        "remove the cause that is named, and the plan catches up. Until then newer writes would be lost with the "
            + "cluster");

    public static readonly HealthCode BackupFailing = new("BACKUP_FAILING", HealthLevel.HealthWarn,
        "the last job of {0} volume[|s] has failed",
        "remove the cause that is named; the workers repeat the job, at least every 5 minutes");

    public static readonly HealthCode BackupDamaged = new("BACKUP_DAMAGED", HealthLevel.HealthWarn,
        "{0} volume[|s] [has|have] damaged backups",
        "check the repository's storage. 'fastblock backup ls' marks the damaged backups, 'fastblock backup rm' "
            + "removes them, and the next backup is whole again. A series that was given up is reported for a day");

    public static readonly HealthCode BackupUnverified = new("BACKUP_UNVERIFIED", HealthLevel.HealthWarn,
        "{0} volume[|s] [has|have] backups whose verification is overdue",
        "remove the cause that is named, or raise the plan's --rate or --verify-every. Until then damage could "
            + "go unnoticed");

    public static readonly HealthCode BackupDiffers = new("BACKUP_DIFFERS", HealthLevel.HealthWarn,
        "{0} volume[|s] [has|have] backups that differ from their snapshots",
        "do not rely on those that 'fastblock backup ls' marks. After the next backup, which is full, remove "
            + "them with 'fastblock backup rm', and report this as a bug");

    public static readonly HealthCode BackupSetupLost = new("BACKUP_SETUP_LOST", HealthLevel.HealthWarn,
        "repositories, backup plans and mirrors may be missing",
        "check 'fastblock repo ls', 'fastblock backup plan ls' and 'fastblock mirror ls', and add what is missing; "
            + "any 'fastblock repo add' or 'fastblock backup plan add' ends this warning");

    public static readonly HealthCode RepoFailing = new("REPO_FAILING", HealthLevel.HealthWarn,
        "{0} repositor[y|ies] of backups [has|have] a fault",
        "check the mount or the server, its free space, and the clocks. 'fastblock repo add' sets new "
            + "credentials. Workers try again by themselves");

    public static readonly HealthCode NoWorker = new("NO_WORKER", HealthLevel.HealthWarn,
        "{0} repositor[y|ies] [has|have] work, but no worker",
        "check the worker's log, or start one with 'fastblock worker enable'. Until then no backup is written "
            + "and no mirror follows");

    public static readonly HealthCode MirrorLate = new("MIRROR_LATE", HealthLevel.HealthWarn,
        "{0} mirror[|s] [has|have] missed three backups or more, or follow[s|] none",
        "remove the cause that is named, and see 'fastblock health' at the other site. If the primary is lost, "
            + "run 'fastblock mirror promote --force'. If a standby is, run 'fastblock mirror rm --standby SITE'");

    public static readonly HealthCode MirrorSplit = new("MIRROR_SPLIT", HealthLevel.HealthWarn,
        "{0} mirrored volume[|s] [has|have] diverged between sites",
        "choose the primary that stays, stop the guests at the other site, and run 'fastblock mirror rejoin' "
            + "there, which keeps its state as a snapshot");

    public static readonly HealthCode GatewayDown = new("GATEWAY_DOWN", HealthLevel.HealthWarn,
        "{0} of {1} NVMe gateways [is|are] gone",
        "check its log, and start it ('fastblock join' on its host). Hosts go on at the others, if any are left. "
            + "One that does not come back is forgotten by 'fastblock subsystem forget NAME'");

    public static readonly HealthCode SubsystemUnowned = new("SUBSYSTEM_UNOWNED", HealthLevel.HealthOk,
        "{0} subsystem[|s] belong[s|] to no pool, and the manager of any pool can take [it|them]",
        "check their hosts in 'fastblock subsystem ls'; then add a volume, or run 'fastblock subsystem set'");

    public static readonly HealthCode ImageContested = new("IMAGE_CONTESTED", HealthLevel.HealthWarn,
        "{0} volume[|s] move[s|] to and fro between gateways",
        "connect every host to all gateways ('nvme connect-all'), and check the network between them. Hosts that "
            + "share the volume reach different gateways");

    public static readonly HealthCode VolumeInUse = new("VOLUME_IN_USE", HealthLevel.HealthWarn,
        "{0} volume[|s] of NVMe hosts [is|are] open elsewhere",
        "stop the client named here. Until then hosts can only read them");

    public static readonly HealthCode VolumeUnserved = new("VOLUME_UNSERVED", HealthLevel.HealthWarn,
        "{0} volume[|s] [has|have] no running gateway whose key may serve [it|them]",
        "start a gateway with such a key, or give one --write to the pool with 'fastblock auth rights'");

    public static readonly HealthCode VolumeUnavailable = new("VOLUME_UNAVAILABLE", HealthLevel.HealthErr,
        "{0} volume[|s] cannot be opened by a gateway that should serve [it|them]",
        "remove the cause that each line names. Most often the gateway lacks the key of an encrypted image");

    public static readonly HealthCode KeyProgramHung = new("KEY_PROGRAM_HUNG", HealthLevel.HealthWarn,
        "{0} image[|s] [does|do] not open, since [its|their] key program gives no answer",
        "run the program by hand on the host named here, and check the key server that it asks. Or mend the "
            + "mount of the keys, if a line names that");

    public static readonly HealthCode AuthMissing = new("AUTH_MISSING", HealthLevel.HealthErr,
        "anybody who reaches the cluster controls it",
        "run 'fastblock auth enable', which makes the administrator's key. Give each client a key with 'fastblock auth "
            + "add'. Then run 'fastblock auth require'");

    // For information: scripts wait for HEALTH_OK, also in a cluster whose clients have no keys yet.
    public static readonly HealthCode AuthOptional = new("AUTH_OPTIONAL", HealthLevel.HealthOk,
        "peers without a key may do everything",
        "give each client a key ('fastblock auth add'), then 'fastblock auth require' shuts out those without one; "
            + "'fastblock auth status' lists them");

    public static readonly HealthCode NodeWithoutKey = new("NODE_WITHOUT_KEY", HealthLevel.HealthOk,
        "{0} [monitor or OSD|monitors and OSDs] [has|have] no key yet",
        "start them, and install OpenSSL 3 there. They get a key by themselves, seconds after their start");

    public static readonly HealthCode MetricsOpen = new("METRICS_OPEN", HealthLevel.HealthOk,
        "{0} [monitor or OSD|monitors and OSDs] show[s|] [its|their] metrics to everybody, or to nobody if keys "
            + "are required",
        "set metrics_token_file in their configuration and start them again, or use a loopback address");

    public static readonly HealthCode RdmaMissing = new("RDMA_MISSING", HealthLevel.HealthWarn,
        "{0} connection[|s] [carries|carry] no I/O, since RDMA is required and does not work",
        "remove the cause that each line names, or set net.rdma = \"auto\" on both sides and start them again");

    // For information: scripts wait for HEALTH_OK between the steps of an upgrade, however long ago it began.
    public static readonly HealthCode VersionOld = new("VERSION_OLD", HealthLevel.HealthOk,
        "{0} [server or client|servers and clients] run[s|] an old version",
        "install the new version on their hosts, then run 'fastblock restart' there; 'fastblock versions' lists all");

    private readonly string _singular;

    /// <param name="summary">Has both forms of a word in brackets: [is|are].</param>
    private HealthCode(string name, HealthLevel level, string summary, string advice)
    {
        (Name, Level, Summary, Advice) = (name, level, Form(1), advice);
        _singular = Form(0);
        Known.Add(this);

        string Form(int which) =>
            string.Concat(summary.Split('[', ']').Select((part, i) => i % 2 == 0 ? part : part.Split('|')[which]));
    }

    public static IReadOnlyList<HealthCode> All => Known;

    public string Name { get; }
    public HealthLevel Level { get; }

    /// <summary>The problem in words; {0} stands for the count.</summary>
    public string Summary { get; }

    public string Advice { get; }

    /// <summary>Returns the advice with commands for the OSD, PG, pool or gateway that a detail begins with.</summary>
    public string AdviceFor(string detail) => detail.Split(' ', ':', ',') switch
    {
        [{ } gateway, ..] when this == GatewayDown => Fill(Advice, "NAME", gateway),
        [['o', 's', 'd', '.', .. { } id], .., { } machine] when this == OsdOnOtherHost =>
            Fill(Advice, "ID --host NAME", $"{id} --host {machine}"),
        [['o', 's', 'd', '.', .. { } id], ..] => Fill(Fill(Advice, "@N", $"@{id}"), " ID", $" {id}"),
        ["pg", { } pg, ..] => Fill(Advice, "recover PG", $"recover {pg}"),
        ["pool", { } pool, ..] => Fill(Advice, " POOL", $" {pool}"),
        _ => Advice,
    };

    private static string Fill(string text, string gap, string value) =>
        text.Replace(gap, value, StringComparison.Ordinal);

    public string SummaryOf(int count, int of = 0) =>
        string.Format(CultureInfo.InvariantCulture, count == 1 ? _singular : Summary, count, of);
}

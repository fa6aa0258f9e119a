// The errors that clients get, in the words of Redis 7.0.15. The first word is the code, by which
// clients tell errors apart. An error that is not the client's fault needs a row in error_kind.cc.
#pragma once

#include "base/bytes.h"

namespace cobnut::err {

constexpr Bytes kWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
constexpr Bytes kSyntax = "ERR syntax error";
constexpr Bytes kNotInteger = "ERR value is not an integer or out of range";
constexpr Bytes kNotPositive = "ERR value is out of range, must be positive";
constexpr Bytes kNotFloat = "ERR value is not a valid float";
constexpr Bytes kOutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
constexpr Bytes kNoSuchKey = "ERR no such key";
constexpr Bytes kDbIndex = "ERR DB index is out of range";
constexpr Bytes kSameObject = "ERR source and destination objects are the same";
constexpr Bytes kIntRange =
    "ERR value is out of range, value must between -2147483648 and 2147483647";
constexpr Bytes kFirstDbIndex = "ERR invalid first DB index";
constexpr Bytes kSecondDbIndex = "ERR invalid second DB index";
constexpr Bytes kCursor = "ERR invalid cursor";
constexpr const char* kTypeName = "ERR unknown type name '%.*s'";
constexpr Bytes kNoAuth = "NOAUTH Authentication required.";

// strings
constexpr Bytes kStringTooLong = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
constexpr Bytes kOffsetRange = "ERR offset is out of range";
constexpr Bytes kIncrementOverflow = "ERR increment or decrement would overflow";
constexpr Bytes kDecrementOverflow = "ERR decrement would overflow";
constexpr Bytes kIncrementNotFinite = "ERR increment would produce NaN or Infinity";
constexpr Bytes kLcsNotStrings = "ERR The specified keys must contain string values";
constexpr Bytes kLcsLengthAndIndexes =
    "ERR If you want both the length and indexes, please just use IDX.";
constexpr Bytes kLcsTooLong = "ERR String too long for LCS";
constexpr Bytes kLcsMemory =
    "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len";
constexpr Bytes kNumkeys = "ERR invalid numkeys value";                  // Redis 8.4
constexpr Bytes kKeyValuePairs = "ERR wrong number of key-value pairs";  // Redis 8.4
// conditions on a value, Redis 8.8
constexpr Bytes kDelexCondition = "ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE";
constexpr Bytes kDelexType = "ERR Key should be of string type if conditions are specified";
constexpr Bytes kDigestLength = "ERR must be exactly 16 hexadecimal characters";
// CL.THROTTLE
constexpr Bytes kThrottleRate = "ERR the rate must be above 0, and at most 1000000000 a second";
constexpr Bytes kThrottleRefill = "ERR the burst takes too long to refill at this rate";
// INCREX, Redis 8.8
constexpr Bytes kEnxAlone = "ERR ENX flag requires an expiration";
constexpr Bytes kBoundsCrossed = "ERR LBOUND can't be greater than UBOUND";
constexpr Bytes kFloatIncrementInfinite = "ERR BYFLOAT increment cannot be Infinity";
constexpr Bytes kFloatValueInfinite = "ERR value cannot be Infinity";
constexpr Bytes kAppliedOverflow = "ERR applied increment would overflow";

// transactions
constexpr Bytes kNestedMulti = "ERR MULTI calls can not be nested";
constexpr Bytes kWatchInMulti = "ERR WATCH inside MULTI is not allowed";
constexpr Bytes kNotInMulti = "ERR Command not allowed inside a transaction";
constexpr Bytes kMonitorInMulti = "ERR MONITOR isn't allowed for DENY BLOCKING client";
constexpr Bytes kExecWithoutMulti = "ERR EXEC without MULTI";
constexpr Bytes kDiscardWithoutMulti = "ERR DISCARD without MULTI";
constexpr Bytes kExecAbort = "EXECABORT Transaction discarded because of previous errors.";
constexpr Bytes kExecRefused = "EXECABORT Transaction discarded because of: ";  // and a refusal

// hashes
constexpr Bytes kHashNotInteger = "ERR hash value is not an integer";
constexpr Bytes kHashNotFloat = "ERR hash value is not a float";
constexpr Bytes kFloatArgumentInfinite = "ERR value is NaN or Infinity";
constexpr Bytes kOutOfRange = "ERR value is out of range";
// deadlines of members, Redis 7.4 and 8.0
constexpr Bytes kMemberExpireNegative = "ERR invalid expire time, must be >= 0";
constexpr Bytes kMemberExpireMissing = "ERR missing expire time";
constexpr Bytes kFieldCount = "ERR invalid number of fields";
constexpr Bytes kFieldConditions = "ERR Only one of FXX or FNX arguments can be specified";
constexpr Bytes kFieldExpirations =
    "ERR Only one of EX, PX, EXAT, PXAT or KEEPTTL arguments can be specified";
constexpr Bytes kCountRange =
    "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
// sets: several keys
constexpr Bytes kNumkeysNotPositive = "ERR numkeys should be greater than 0";
constexpr Bytes kNumkeysTooMany = "ERR Number of keys can't be greater than number of args";
constexpr Bytes kLimitNegative = "ERR LIMIT can't be negative";

// bits
constexpr Bytes kBitOffset = "ERR bit offset is not an integer or out of range";
constexpr Bytes kBitValue = "ERR bit is not an integer or out of range";
constexpr Bytes kBitArgument = "ERR The bit argument must be 1 or 0.";
constexpr Bytes kBitopNot = "ERR BITOP NOT must be called with a single source key.";
constexpr Bytes kBitfieldType =
    "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 "
    "is.";
constexpr Bytes kOverflowType = "ERR Invalid OVERFLOW type specified";
constexpr Bytes kBitfieldReadonly = "ERR BITFIELD_RO only supports the GET subcommand";

// HyperLogLog
constexpr Bytes kNotHyperLogLog = "WRONGTYPE Key is not a valid HyperLogLog string value.";
constexpr Bytes kHyperLogLogCorrupt = "INVALIDOBJ Corrupted HLL object detected";
constexpr Bytes kHyperLogLogDense = "ERR HLL encoding is not sparse";
constexpr Bytes kKeyAbsent = "ERR The specified key does not exist";

// lists
constexpr Bytes kIndexRange = "ERR index out of range";
constexpr Bytes kCountPositive = "ERR count should be greater than 0";
constexpr Bytes kCountNegative = "ERR COUNT can't be negative";
constexpr Bytes kMaxlenNegative = "ERR MAXLEN can't be negative";
constexpr Bytes kRankZero =
    "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
    "negative to start from the end of the list";

// keys
constexpr Bytes kExpireNxWithOthers =
    "ERR NX and XX, GT or LT options at the same time are not compatible";
constexpr Bytes kExpireGtAndLt = "ERR GT and LT options at the same time are not compatible";
constexpr Bytes kNoLfu =
    "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that "
    "when switching between "
    "policies at runtime LRU and LFU data will take some time to adjust.";
constexpr Bytes kLfu =
    "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when "
    "switching between policies at "
    "runtime LRU and LFU data will take some time to adjust.";

// streams
constexpr Bytes kStreamId = "ERR Invalid stream ID specified as stream command argument";
constexpr Bytes kIntervalStart = "ERR invalid start ID for the interval";
constexpr Bytes kIntervalEnd = "ERR invalid end ID for the interval";
constexpr Bytes kTrimTwice =
    "ERR syntax error, MAXLEN and MINID options at the same time are not compatible";
constexpr Bytes kTrimLength = "ERR The MAXLEN argument must be >= 0.";
constexpr Bytes kTrimLimit = "ERR The LIMIT argument must be >= 0.";
constexpr Bytes kTrimLimitAlone =
    "ERR syntax error, LIMIT cannot be used without specifying a trimming strategy";
constexpr Bytes kTrimNothing = "ERR syntax error, XTRIM must be called with a trimming strategy";
constexpr Bytes kTrimLimitExact =
    "ERR syntax error, LIMIT cannot be used without the special ~ option";
constexpr Bytes kStreamIdZero = "ERR The ID specified in XADD must be greater than 0-0";
constexpr Bytes kStreamIdNotAbove =
    "ERR The ID specified in XADD is equal or smaller than the target stream top item";
constexpr Bytes kStreamIdsExhausted =
    "ERR The stream has exhausted the last possible ID, unable to add more items";
constexpr Bytes kStreamElementsTooLarge = "ERR Elements are too large to be stored";
constexpr Bytes kEntriesAdded = "ERR entries_added must be positive";
constexpr Bytes kSetIdBelowDeleted =
    "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
constexpr Bytes kSetIdBelowTop =
    "ERR The ID specified in XSETID is smaller than the target stream top item";
constexpr Bytes kEntriesAddedBelowLength =
    "ERR The entries_added specified in XSETID is smaller than the target stream length";
constexpr const char* kStreamsUnbalanced =
    "ERR Unbalanced '%s' list of streams: for each stream key an ID or '%c' must be specified.";
constexpr Bytes kReadGroupOnly =
    "ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.";
constexpr Bytes kReadNoackOnly =
    "ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.";
constexpr Bytes kIdmpOwnId =
    "ERR syntax error, IDMP/IDMPAUTO can be used only with auto-generated IDs";
constexpr Bytes kIdmpTwice = "ERR syntax error, IDMP/IDMPAUTO specified multiple times";
constexpr Bytes kIdmpNoProducer = "ERR syntax error, IDMP requires a non-empty producer ID";
constexpr Bytes kIdmpAutoNoProducer = "ERR syntax error, IDMPAUTO requires a non-empty producer ID";
constexpr Bytes kIdmpNoIid = "ERR syntax error, IDMP requires a non-empty idempotent ID";
constexpr Bytes kEmptyProducer = "ERR producer ID must be non-empty";
constexpr Bytes kEmptyIid = "ERR idempotent ID must be non-empty";
constexpr Bytes kNoSuchMessage = "ERR No such message in stream";
constexpr Bytes kIidTaken = "ERR IID already exists for this producer with a different stream ID";
constexpr Bytes kNoParameter = "ERR At least one parameter must be specified";
constexpr Bytes kNackMode = "ERR mode must be SILENT, FAIL, or FATAL";
constexpr Bytes kNackNumids = "ERR numids must be a positive integer";
constexpr Bytes kNackNumidsMismatch = "ERR number of IDs doesn't match numids";
constexpr Bytes kNackNoIds = "ERR syntax error, expected IDS keyword";
constexpr Bytes kNackRetryCount = "ERR Invalid RETRYCOUNT value, must be >= 0";
constexpr Bytes kReadClaimOnly =
    "ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.";
constexpr Bytes kReadClaimIdle = "ERR min-idle-time is not an integer or out of range";
constexpr Bytes kReadClaimNegative = "ERR min-idle-time must be a positive integer";
constexpr Bytes kReadMaxCount = "ERR MAXCOUNT must be a positive integer";
constexpr Bytes kReadMaxSize = "ERR MAXSIZE must be a positive integer";
constexpr Bytes kReadMaxCountBelowCount = "ERR MAXCOUNT must be greater than or equal to COUNT";
constexpr Bytes kReadGroupMissing = "ERR Missing GROUP option for XREADGROUP";
constexpr Bytes kReadLastOnly =
    "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of "
    "this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID would "
    "just return an empty result set.";
constexpr Bytes kReadNewOnly =
    "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
    "<consumer> option.";
constexpr Bytes kGroupNeedsKey =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use "
    "the MKSTREAM option to create an empty stream automatically.";
constexpr Bytes kGroupExists = "BUSYGROUP Consumer Group name already exists";
constexpr Bytes kEntriesRead = "ERR value for ENTRIESREAD must be positive or -1";
constexpr Bytes kClaimIdle = "ERR Invalid min-idle-time argument for XCLAIM";
constexpr Bytes kClaimIdleOption = "ERR Invalid IDLE option argument for XCLAIM";
constexpr Bytes kClaimTime = "ERR Invalid TIME option argument for XCLAIM";
constexpr Bytes kClaimRetryCount = "ERR Invalid RETRYCOUNT option argument for XCLAIM";
constexpr Bytes kAutoClaimIdle = "ERR Invalid min-idle-time argument for XAUTOCLAIM";
constexpr Bytes kAutoClaimCount = "ERR COUNT must be > 0";
// XDELEX and XACKDEL, Redis 8.2
constexpr Bytes kNumids = "ERR Number of IDs must be a positive integer";
constexpr Bytes kNumidsMismatch = "ERR The `numids` parameter must match the number of arguments";
constexpr Bytes kIdsRequired = "ERR IDS option is required";
// sorted sets
constexpr Bytes kNxAndXx = "ERR XX and NX options at the same time are not compatible";
constexpr Bytes kGtLtAndNx = "ERR GT, LT, and/or NX options at the same time are not compatible";
constexpr Bytes kZaddIncrPairs = "ERR INCR option supports a single increment-element pair";
constexpr Bytes kScoreNotANumber = "ERR resulting score is not a number (NaN)";
constexpr Bytes kScoreRange = "ERR min or max is not a float";
constexpr Bytes kLexRange = "ERR min or max not valid string range item";
constexpr Bytes kLimitByRank =
    "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
constexpr Bytes kScoresByLex =
    "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
constexpr Bytes kWeightNotFloat = "ERR weight value is not a float";

// geo
constexpr Bytes kGeoUnit = "ERR unsupported unit provided. please use M, KM, FT, MI";
constexpr Bytes kGeoMember = "ERR could not decode requested zset member";
constexpr Bytes kGeoRadiusNotFloat = "ERR need numeric radius";
constexpr Bytes kGeoRadiusNegative = "ERR radius cannot be negative";
constexpr Bytes kGeoWidthNotFloat = "ERR need numeric width";
constexpr Bytes kGeoHeightNotFloat = "ERR need numeric height";
constexpr Bytes kGeoBoxNegative = "ERR height or width cannot be negative";
constexpr Bytes kGeoVertexCount = "ERR invalid number of vertices";
constexpr Bytes kGeoFewVertices = "ERR GEOSEARCH BYPOLYGON must have at least 3 vertices";
constexpr Bytes kGeoCount = kAutoClaimCount;
constexpr Bytes kGeoAny = "ERR the ANY argument requires COUNT argument";
constexpr Bytes kGeoSearchStoreWith =
    "ERR GEOSEARCHSTORE is not compatible with WITHDIST, WITHHASH and WITHCOORD options";
constexpr Bytes kGeoRadiusStoreWith =
    "ERR STORE option in GEORADIUS is not compatible with WITHDIST, WITHHASH and WITHCOORD options";

// DUMP and RESTORE
constexpr Bytes kBusyKey = "BUSYKEY Target key name already exists.";
constexpr Bytes kRestoreTtl = "ERR Invalid TTL value, must be >= 0";
constexpr Bytes kIdletimeRange = "ERR Invalid IDLETIME value, must be >= 0";
constexpr Bytes kFreqRange = "ERR Invalid FREQ value, must be >= 0 and <= 255";
constexpr Bytes kDumpChecksum = "ERR DUMP payload version or checksum are wrong";
constexpr Bytes kBadDataFormat = "ERR Bad data format";

// SORT
constexpr Bytes kNotDouble = "ERR One or more scores can't be converted into double";

// connection
constexpr Bytes kWrongPass = "WRONGPASS invalid username-password pair or user is disabled.";
constexpr Bytes kNoPassword =
    "ERR AUTH <password> called without any password configured for the default user. Are you sure "
    "your configuration is correct?";
constexpr Bytes kHelloNoAuth =
    "NOAUTH HELLO must be called with the client already authenticated, otherwise the HELLO AUTH "
    "<user> <pass> option can be used to authenticate the client and select the RESP protocol "
    "version at the same time";
constexpr Bytes kNoProto = "NOPROTO unsupported protocol version";
constexpr Bytes kProtocolNotInteger = "ERR Protocol version is not an integer or out of range";
constexpr Bytes kClientName =
    "ERR Client names cannot contain spaces, newlines or special characters.";
constexpr Bytes kClientId = "ERR Invalid client ID";
constexpr Bytes kClientIdRange = "ERR client-id should be greater than 0";
constexpr Bytes kNoImportMode = "ERR Server is not in import mode";
constexpr Bytes kNoSuchClient = "ERR No such client";
constexpr Bytes kIdleNotInteger = "ERR idle is not an integer or out of range";  // Valkey 9.0
constexpr Bytes kIdleRange = "ERR idle should be greater than 0";                // Valkey 9.0
constexpr Bytes kPauseMode = "ERR CLIENT PAUSE mode must be WRITE or ALL";
constexpr Bytes kUnblockReason = "ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR";
constexpr Bytes kRedirectOnce = "ERR A client can only redirect to a single other client";
constexpr Bytes kRedirectNobody = "ERR The client ID you want redirect to does not exist";
constexpr Bytes kPrefixWithoutBroadcast = "ERR PREFIX option requires BCAST mode to be enabled";
constexpr Bytes kBroadcastSwitch =
    "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then "
    "re-enabling it with a different mode.";
constexpr Bytes kBroadcastChoice = "ERR OPTIN and OPTOUT are not compatible with BCAST";
constexpr Bytes kOptInAndOut = "ERR You can't specify both OPTIN mode and OPTOUT mode";
constexpr Bytes kOptSwitch =
    "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then "
    "re-enabling it with a different mode.";
constexpr const char* kPrefixOverlaps =
    "ERR Prefix '%.*s' overlaps with an existing prefix '%.*s'. Prefixes for a single client must "
    "not overlap.";
constexpr const char* kPrefixesOverlap =
    "ERR Prefix '%.*s' overlaps with another provided prefix '%.*s'. Prefixes for a single client "
    "must not overlap.";
constexpr Bytes kCachingUntracked =
    "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or "
    "OPTOUT mode enabled";
constexpr Bytes kCachingYes =
    "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.";
constexpr Bytes kCachingNo =
    "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.";
constexpr Bytes kTimeoutNotInteger = "ERR timeout is not an integer or out of range";
constexpr Bytes kTimeoutNegative = "ERR timeout is negative";
constexpr Bytes kTimeoutNotFloat = "ERR timeout is not a float or out of range";
constexpr Bytes kTimeoutRange = "ERR timeout is out of range";
constexpr Bytes kUnblocked = "UNBLOCKED client unblocked via CLIENT UNBLOCK";
constexpr Bytes kMaxAgeNotInteger = "ERR maxage is not an integer or out of range";  // Redis 7.4
constexpr Bytes kMaxAgeRange = "ERR maxage should be greater than 0";                // Redis 7.4

// server
constexpr Bytes kFunctionFlushOption = "ERR FUNCTION FLUSH only supports SYNC|ASYNC option";
constexpr Bytes kNoLocalToWaitFor =  // Redis 7.2
    "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.";
constexpr Bytes kInvalidMasterPort = "ERR Invalid master port";
constexpr Bytes kFailoverNone = "ERR No failover in progress.";
constexpr Bytes kFailoverRuns = "ERR FAILOVER already in progress.";
constexpr Bytes kFailoverOnReplica = "ERR FAILOVER is not valid when server is a replica.";
constexpr Bytes kFailoverNoReplicas = "ERR FAILOVER requires connected replicas.";
constexpr Bytes kFailoverTimeout = "ERR FAILOVER timeout must be greater than 0";
constexpr Bytes kFailoverForce =
    "ERR FAILOVER with force option requires both a timeout and target HOST and IP.";
constexpr Bytes kFailoverNoSuchReplica = "ERR FAILOVER target HOST and PORT is not a replica.";
constexpr Bytes kFailoverNotOnline = "ERR FAILOVER target replica is not online.";
constexpr Bytes kPsyncToMaster = "ERR PSYNC FAILOVER can't be sent to a master.";
constexpr Bytes kPsyncOtherId = "ERR PSYNC FAILOVER replid must match my replid.";
constexpr Bytes kDiverged =
    "ERR this replica's data may differ from its master's, see cobnut_master_commands_failed and "
    "cobnut_master_commands_doubtful in INFO. Give it a full sync, or promote it with FORCE";
constexpr Bytes kNoReplicas = "NOREPLICAS Not enough good replicas to write.";
constexpr Bytes kNoMasterLink = "NOMASTERLINK Can't SYNC while not connected with my master";
constexpr Bytes kWaitOnReplica =
    "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a "
    "replica is configured to be writable (which is not the default) writes to replicas are just "
    "local and are not propagated.";
constexpr Bytes kReadOnlyReplica = "READONLY You can't write against a read only replica.";
constexpr Bytes kMasterDown =
    "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.";
constexpr Bytes kRoleChanged =
    "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)";
constexpr Bytes kDefaultUserStays = "ERR The 'default' user cannot be removed";
constexpr Bytes kNoAclFile =
    "ERR This instance is not configured to use an ACL file. Set aclfile, or keep the users in the "
    "configuration file with CONFIG REWRITE.";
constexpr const char* kUserNotFound = "ERR User '%.*s' not found";
constexpr const char* kCommandNotFound = "ERR Command '%.*s' not found";
constexpr Bytes kSortByDenied = "ERR BY option of SORT denied due to insufficient ACL permissions.";
constexpr Bytes kSortGetDenied =
    "ERR GET option of SORT denied due to insufficient ACL permissions.";
constexpr const char* kUnknownCategory = "ERR Unknown category '%.*s'";
constexpr Bytes kPasswordBits =
    "ERR ACL GENPASS argument must be the number of bits for the output password, a positive "
    "number up to 4096";
constexpr Bytes kZeroOrOne = "ERR value is out of range, value must between 0 and 1";
constexpr Bytes kInvalidCommand = "ERR Invalid command specified";
constexpr Bytes kNoKeyArguments = "ERR The command has no key arguments";
constexpr Bytes kInvalidKeyArguments = "ERR Invalid arguments specified for command";
constexpr Bytes kInvalidKeyArity = "ERR Invalid number of arguments specified for command";
constexpr Bytes kNoConfigFile = "ERR The server is running without a config file";
constexpr Bytes kNoShutdown = "ERR No shutdown in progress.";
constexpr Bytes kShutdownFailover = "ERR SHUTDOWN FAILOVER is only supported in cluster mode.";
constexpr Bytes kShutdownFailed = "ERR Errors trying to SHUTDOWN. Check logs.";
constexpr Bytes kSaveRuns = "ERR Background save already in progress";
constexpr Bytes kNoThread = "ERR The system allows no more threads. Check logs.";
constexpr Bytes kNoBackgroundSave =  // Valkey 8.1
    "ERR Background saving is currently not in progress or scheduled";
constexpr Bytes kNoLog = "ERR There is no data log: CONFIG SET appendonly yes begins one";
constexpr Bytes kArchiveNeedsMaster = "ERR ARCHIVE must be sent to a master";
constexpr Bytes kBackupName =
    "ERR The name of a backup is that of a new folder: at most 200 bytes, without '/' and control "
    "characters, and it does not begin with '.'";
constexpr Bytes kBackupOfRedis =
    "ERR BACKUP takes the name of a new folder; the subcommands of Redis 8.10 are unknown here";
constexpr Bytes kIndeterminate =
    "INDETERMINATE The backups have not confirmed the last changes: they may or may not last. The "
    "connection is closed.";
constexpr Bytes kUnsavedSetting =
    "INDETERMINATE The change is in force, but a restart undoes it until settings.kept can be "
    "written. The server log says why. The connection is closed.";
constexpr Bytes kLostReply =
    "MISCONF The disk of the data log has failed: it is not known whether the last changes are on "
    "disk. The connection is closed.";
constexpr Bytes kMisconf =
    "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to "
    "disk. Commands that may modify the data set are disabled, because this instance is configured "
    "to report errors during writes if RDB snapshotting fails (stop-writes-on-bgsave-error "
    "option). "
    "Please check the Redis logs for details about the RDB error.";
constexpr Bytes kNoScript = "NOSCRIPT No matching script. Please use EVAL.";
constexpr Bytes kNoFunction = "ERR Function not found";
constexpr Bytes kNoLibrary = "ERR Library not found";
constexpr Bytes kFunctionKeys = "ERR Bad number of keys provided";
constexpr Bytes kFunctionPolicy =
    "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.";
constexpr Bytes kNoScriptRuns = "NOTBUSY No scripts in execution right now.";
constexpr Bytes kBusyScript =
    "BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
constexpr Bytes kBusyFunction =
    "BUSY Redis is busy running a script. You can only call FUNCTION KILL or SHUTDOWN NOSAVE.";
constexpr Bytes kScriptKilled = "ERR Script killed by user with SCRIPT KILL.";
constexpr Bytes kFunctionKilled = "ERR Script killed by user with FUNCTION KILL.";
constexpr Bytes kUnkillable =
    "UNKILLABLE Sorry the script already executed write commands against the dataset. You can "
    "either wait the script termination or kill the server in a hard way using the SHUTDOWN NOSAVE "
    "command.";
constexpr Bytes kScriptFlushOption = "ERR SCRIPT FLUSH only support SYNC|ASYNC option";
constexpr Bytes kScriptKeysNegative = "ERR Number of keys can't be negative";
constexpr Bytes kScriptUnknownCommand = "ERR Unknown command called from script";
constexpr Bytes kScriptArity = "ERR Wrong number of args calling command from script";
constexpr Bytes kNotInScript = "ERR This Redis command is not allowed from script";
constexpr Bytes kScriptReadsOnly = "ERR Write commands are not allowed from read-only scripts.";
constexpr Bytes kScriptWriteFlag =
    "ERR Can not execute a script with write flag using *_ro command.";
constexpr Bytes kScriptUndeclaredKey =  // ours
    "ERR Script attempted to access a key that is not among its KEYS (script-keys declared)";
constexpr Bytes kReloadOption =
    "ERR DEBUG RELOAD only supports the MERGE, NOFLUSH and NOSAVE options.";
constexpr Bytes kLoadingData = "LOADING Redis is loading the dataset in memory";
constexpr Bytes kNoResp2 = "ERR RESP2 is not supported by this command";
constexpr Bytes kProtocolType =
    "ERR Wrong protocol type name. Please use one of the following: "
    "string|integer|double|bignum|null|array|set|map|attrib|push|verbatim|true|false";
constexpr Bytes kDebugNotAllowed =
    "ERR DEBUG command not allowed. If the enable-debug-command option is set to \"local\", you "
    "can "
    "run it from a local connection, otherwise you need to set this option in the configuration "
    "file, and then restart the server.";
constexpr Bytes kMonitorNoKeys = "ERR Replica can't interact with the keyspace";
constexpr Bytes kSlowlogCount = "ERR count should be greater than or equal to -1";
constexpr Bytes kCommandlogType =
    "ERR type should be one of the following: slow, large-request, large-reply";

// Texts with a part of the request in them, for Reply::error_format.
constexpr const char* kWrongArity = "ERR wrong number of arguments for '%.*s' command";
constexpr const char* kUnknownArgument = "ERR unknown argument: %.*s";
constexpr const char* kBitopSources =  // Redis 8.2
    "ERR BITOP %.*s must be called with at least two source keys.";
constexpr const char* kUnknownPfdebug = "ERR Unknown PFDEBUG subcommand '%.*s'";
constexpr const char* kSelfTestRegister = "TESTFAILED register %lld is not what was written";
constexpr const char* kSelfTestEstimate =
    "TESTFAILED the estimate, or the sparse form, is wrong after %llu elements";
constexpr const char* kExpireTime = "ERR invalid expire time in '%.*s' command";
constexpr const char* kNoInputKeys = "ERR at least 1 input key is needed for '%.*s' command";
constexpr const char* kGeoPosition = "ERR invalid longitude,latitude pair %f,%f";
constexpr const char* kGeoNoCenter =
    "ERR exactly one of FROMMEMBER or FROMLONLAT can be specified for %.*s";
constexpr const char* kGeoNoShape =
    "ERR exactly one of BYRADIUS and BYBOX can be specified for %.*s";
constexpr const char* kUnsupportedOption = "ERR Unsupported option %.*s";
constexpr const char* kNamedNotInteger = "ERR %s is not an integer or out of range";
constexpr const char* kNamedNotFloat = "ERR %s is not a valid float";
constexpr const char* kHelloOption = "ERR Syntax error in HELLO option '%.*s'";
constexpr const char* kClientType = "ERR Unknown client type '%.*s'";
constexpr const char* kClientAttribute = "ERR Unrecognized option '%.*s'";
constexpr const char* kClientAttributeText =
    "ERR %.*s cannot contain spaces, newlines or special characters.";
constexpr const char* kClientCapability = "ERR Unknown capa found in the %s filter: %.*s";
constexpr const char* kClientFlags = "ERR Unknown flags found in the provided filter: %.*s";
constexpr const char* kNackOption = "ERR Unrecognized XNACK option '%.*s'";
constexpr const char* kIdmpLimitTwice = "ERR %s specified multiple times";
constexpr const char* kIdmpLimitRange = "ERR %s must be between 1 and %d %s";
constexpr const char* kNoGroup = "NOGROUP No such consumer group '%.*s' for key name '%.*s'";
constexpr const char* kNoKeyOrGroup = "NOGROUP No such key '%.*s' or consumer group '%.*s'";
constexpr const char* kReadNoGroup =
    "NOGROUP No such key '%.*s' or consumer group '%.*s' in XREADGROUP with GROUP option";
constexpr const char* kClaimOption = "ERR Unrecognized XCLAIM option '%.*s'";
constexpr const char* kSubcommandSyntax =
    "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try %s HELP.";
constexpr Bytes kPackedThreshold =
    "ERR argument must be a memory value bigger than 1 and smaller than 4gb";
constexpr const char* kDebugUnknown =
    "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try DEBUG HELP.";
constexpr const char* kNoLatencySamples = "ERR No samples available for event '%.*s'";
constexpr const char* kNoSuchUser = "ERR No such user '%.*s'";

// HOTKEYS
constexpr Bytes kHotkeysActive = "ERR hotkey tracking session already in progress";
constexpr Bytes kHotkeysNotStopped = "ERR hotkey tracking session in progress, stop tracking first";
constexpr Bytes kHotkeysNoMetrics = "ERR METRICS parameter is required";
constexpr Bytes kHotkeysMetricCount = "ERR METRICS count must be > 0 and <= 2";
constexpr Bytes kHotkeysFewMetrics =
    "ERR METRICS count does not match number of metric types provided";
constexpr Bytes kHotkeysCpuTwice = "ERR METRICS CPU defined more than once!";
constexpr Bytes kHotkeysNetTwice = "ERR METRICS NET defined more than once!";
constexpr Bytes kHotkeysUnknownMetrics = "ERR METRICS no valid metrics passed. Supported: CPU|NET";
constexpr Bytes kHotkeysCount = "ERR COUNT must be between 1 and 64";
constexpr Bytes kHotkeysDuration = "ERR DURATION must be between 1 and 1000000";
constexpr Bytes kHotkeysSample = "ERR SAMPLE ratio must be positive";
constexpr Bytes kHotkeysNoCluster = "ERR SLOTS parameter cannot be used in non-cluster mode";
constexpr Bytes kHotkeysSlotsTwice = "ERR SLOTS parameter already specified";
constexpr Bytes kHotkeysSlotCount = "ERR SLOTS count must be between 1 and 16384";
constexpr Bytes kHotkeysFewSlots = "ERR not enough slot numbers provided";
constexpr Bytes kHotkeysSlotTwice = "ERR duplicate slot number";

// maps
constexpr Bytes kNoSuchMap = "ERR no such map";
constexpr Bytes kCurveIsOff = "ERR there is no curve: memory-curve is off";
constexpr Bytes kCurveNeedsMaxmemory = "ERR there is no curve: maxmemory is not set";
constexpr Bytes kCurveNeedsMaxSize =
    "ERR there is no curve: the map has no max-size that limits its keys";
constexpr Bytes kSwapdbWithMap = "ERR SWAPDB is not allowed for a database that has a map db:N";
constexpr Bytes kOtherThanItsKey = "ERR A function that MAP.FCALL calls may use only KEYS[1]";
constexpr Bytes kMapFcallNeedsFcall = "NOPERM MAP.FCALL needs the permission to run FCALL";
constexpr Bytes kLogLacksMap =
    "the append-only log does not yet hold the keys of a map whose persistence was turned on: try "
    "again when its rewrite has ended";

// stores
constexpr Bytes kNoSuchStore = "ERR no map of this name has a store";
constexpr Bytes kTierDamaged =
    "TIER a cold value cannot be read from the disk: set or delete its key";
constexpr Bytes kTierFailed = "TIER a cold value cannot be read from the disk: try again later";
constexpr Bytes kTierNoMemory = "TIER there is no memory to read a cold value";
constexpr Bytes kTierTimeout = "TIER timeout";
constexpr Bytes kTierTooMuch =
    "OOM the cold values of this request take more than a tenth of maxmemory: ask for fewer keys";
constexpr Bytes kStoreOnReplica = "STORE only the master can ask the store of this map: ask it";
constexpr Bytes kStoreUndeclaredKey =
    "STORE this key is not in memory, and only the KEYS of a script are loaded from the store";
constexpr Bytes kStoreTakesOver = "STORE this node is still taking the map over: try again";
constexpr Bytes kStoreTooStale =
    "STORE this map may be older than max-stale, and is not served until its keys are dropped";
constexpr Bytes kNotFollowed = "ERR no map of this name follows its store";
constexpr Bytes kStoreLoadsNothing = "ERR this map loads nothing, since its field load is none";
constexpr Bytes kStoreDrains =
    "STORE the store has to catch up before a slot migration or a shutdown: try again";
constexpr Bytes kStoreQueueFull = "STORE too many writes are waiting for the store: see MAP.STORE";
constexpr Bytes kStoreNotRun = "STORE timeout: the command was not run";
constexpr Bytes kStoreMayHappen = "STORE timeout: the write may still happen";
// The endings of the error for a row that the store has refused.
constexpr Bytes kRowNotStored = "' is not stored";
constexpr Bytes kOtherRowsMayBeStored = "' is not stored, but the request's other keys may be";
constexpr Bytes kStoreCannotScan = "ERR an HTTP store cannot list its keys";
constexpr Bytes kFillRuns = "ERR MAP.LOAD is already running for this map";
constexpr Bytes kSwapdbWithStore =
    "ERR SWAPDB is not allowed for database 0 while a map has a store";
constexpr Bytes kMigrateUnsent = "STORE the store still lacks writes to these keys: see MAP.STORE";

}  // namespace cobnut::err

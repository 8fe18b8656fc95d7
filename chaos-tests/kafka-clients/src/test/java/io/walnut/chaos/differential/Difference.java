package io.walnut.chaos.differential;

import java.util.Arrays;
import java.util.Optional;
import java.util.function.Predicate;

/** The differences from Kafka that Walnut keeps. docs/reference/kafka.md has exactly these, each with its reason. */
enum Difference {
    // Brokers and topics
    VERSIONS(m -> m.at("ApiVersions.*(apiKeys|Features)")),
    ONE_LEADER,
    BROKER_IDS,
    TOPIC_NAMES,
    INTERNAL_TOPICS(m -> m.at("__consumer_offsets")),
    RESOURCE_NAMED_TWICE(m -> m.at("CreateTopics|DeleteTopics|CreatePartitions")
            && (m.walnut().equals("INVALID_REQUEST") || m.is("INVALID_REQUEST", ""))
            && m.asks("(?i)(name='[^']*'|topicId=\\w*[B-Zb-z]\\w*|s\\d+-[a-z ]+).*\\1")),
    ORDER_OF_CHECKS(m -> m.is("UNKNOWN_SERVER_ERROR", Difference.MALFORMED + "|" + Difference.REFUSED)
            // If a topic has neither a name nor an id, Kafka answers with an empty name, and Walnut with a null name.
            || (m.asks("MetadataRequestTopic\\(topicId=A+, name=null")
                    && (m.is("UNKNOWN_SERVER_ERROR", "") || m.is("", "UNKNOWN_TOPIC_ID")))
            || m.is(Difference.REFUSED, Difference.MALFORMED)
            || m.is(Difference.MALFORMED, Difference.REFUSED)
            || (m.at("CreatePartitions") && m.is("TOPIC_AUTHORIZATION_FAILED", "UNKNOWN_TOPIC_OR_PARTITION"))),
    NO_LEADER,
    PARTITION_SIZES(m -> m.at("partitionSize$")),
    LIMITS,

    // Settings
    TOPIC_DEFAULTS(
            m -> m.at("\\[(retention.ms|max.message.bytes)].*value$") && m.is("604800000|1048588", "-1|4194304")),
    TOPIC_SETTINGS(
            m -> m.at("CreateTopics.*value$") && m.kafka().replace(" ", "").equals(m.walnut())),
    BROKER_SETTINGS,
    SYNONYMS(m -> m.at("\\.synonyms\\[")),

    // Producing and consuming
    ACKS,
    HEADER_NAMES,
    DUE_TIMES,
    CLIENT_QUOTAS(m -> m.at("AlterClientQuotas") && m.is("NONE", "POLICY_VIOLATION")),
    STATES_OF_LOGS,
    FORGOTTEN_PRODUCERS,
    APPEND_TIME_OF_RETRIES(m -> m.at("logAppendTimeMs$") && m.is("1", "-1")),
    ENCODED_AGAIN,
    RECORDS_WITHOUT_TIME,
    LEADER_EPOCHS(m -> m.at("\\.leaderEpoch$") || m.at("OffsetForLeaderEpoch.*endOffset")),
    GAPS_AT_THE_END,
    FETCH_SESSIONS,

    // Groups and transactions
    GROUP_MEMORY,
    REFUSED_COMMITS(m -> m.at("OffsetCommit") && m.is("(?!NONE)\\w+", "OFFSET_METADATA_TOO_LARGE")),
    COMMIT_TAKES_NO_OFFSET(m -> m.at("-tx].*\\.(baseOffset|highWatermark|lastStableOffset|currentTxnStartOffset)$")),
    ABORT_REMOVES_RECORDS(m -> m.at("abortedTransactions|\\.uncommitted$")),
    EPOCH_NUMBERS(m -> m.at("\\.producerEpoch$") && m.is("\\d+", "\\d+")),
    START_TIME(m -> (m.at("transactionStartTimeMs$") && m.is("1", "-1"))
            || (m.at("coordinatorEpoch$") && m.is("0", "-1"))
            || (m.at("ListTransactions.*transactionStates") && m.walnut().isEmpty() && m.asks("durationFilter=\\d"))),
    REPEATED_INITIALIZATION,
    TRANSACTION_TIMEOUT,
    ABORT_AFTER_TIMEOUT(m -> m.at("EndTxn:[0-4]")
            && m.is("PRODUCER_FENCED|INVALID_PRODUCER_EPOCH", "NONE")
            && m.asks("-slow-.*committed=false")),
    COMMIT_AFTER_TIMEOUT(
            m -> m.at("EndTxn:5") && m.is("INVALID_TXN_STATE", "PRODUCER_FENCED") && m.asks("committed=true")),
    DELAYED_REQUESTS,
    PENDING_OFFSETS,
    RESTORED_TRANSACTIONS,

    // Share groups
    SHARE_ISOLATION,
    SHARE_SETTINGS,
    SHARE_DELIVERIES,
    SHARE_LOCKS,
    SHARE_SESSIONS,
    SHARE_START_OFFSET(m -> m.at("DescribeShareGroupOffsets.*startOffset$")
            && m.is("\\d+", "\\d+")
            && Long.parseLong(m.kafka()) < Long.parseLong(m.walnut())),

    // Users and ACLs
    UNENFORCEABLE_ACLS,
    DESCRIBE_IS_IMPLIED(m -> m.at("CreateTopics.*topicConfigErrorCode$") && m.is("TOPIC_AUTHORIZATION_FAILED", "")),
    DENY_ALWAYS_WINS,
    HIDDEN_TOPIC_IDS(
            m -> m.at("(DeleteTopics|Metadata).*\\[null]") && m.is("TOPIC_AUTHORIZATION_FAILED", "UNKNOWN_TOPIC_ID")),
    USERS;

    private static final String REFUSED = "\\w+_AUTHORIZATION_FAILED|UNKNOWN_TOPIC_OR_PARTITION|TOPIC_ALREADY_EXISTS";
    private static final String MALFORMED =
            "INVALID_(CONFIG|REQUEST|RECORD|REQUIRED_ACKS|TOPIC_EXCEPTION|PARTITIONS|REPLICA\\w+)|UNSUPPORTED_\\w+";

    @SuppressWarnings("ImmutableEnumChecker") // has no state
    private final Predicate<Mismatch> explains;

    /** For a difference that the sequences cannot reach, or that their steps avoid. Such a difference never excuses a mismatch. */
    Difference() {
        this(_ -> false);
    }

    Difference(Predicate<Mismatch> explains) {
        this.explains = explains;
    }

    static Optional<Difference> explaining(Mismatch mismatch) {
        return Arrays.stream(values())
                .filter(each -> each.explains.test(mismatch))
                .findFirst();
    }

    /** Returns whether only one of the systems has carried out a request. */
    static boolean splitsStates(Mismatch mismatch) {
        return mismatch.isError()
                && (mismatch.kafka().equals("NONE") || mismatch.walnut().equals("NONE"));
    }
}

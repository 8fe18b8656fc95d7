package io.walnut.cli;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.properties.HasName.AndFullName.Predicates.fullNameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.core.importer.Location;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.walnut.wal.logs.StateVersion;

/** Is in this module because it has the engine, the node and the Kafka port on its class path. */
@ArchTag("full")
@AnalyzeClasses(
        packages = {"io.walnut.cli", "io.walnut.node", "io.walnut.wal.logs", "io.walnut.wal.store"},
        importOptions = {ImportOption.DoNotIncludeTests.class, StateVersionRulesTest.NoTestJars.class})
class StateVersionRulesTest {
    static final class NoTestJars implements ImportOption {
        @Override
        public boolean includes(Location location) {
            return !location.contains("-tests.jar");
        }
    }

    private static final String REPORT_IT = "StateVersion|MemberHealth|ClusterOperations|PeerVersions|UpgradeCommand";
    private static final String SWITCH_TO_IT = "SupportedVersions|UpgradeFinalizer";
    private static final String REFUSE_LATER_ONES =
            "LogStateMachine|UnsupportedCommandException|VoteStore|WalRaftLog|StandbyLog|BackupEntries";

    @ArchTest
    static final ArchRule noFeatureDependsOnTheLatestVersion = noClasses()
            .that()
            .haveNameNotMatching(".*\\.(" + String.join("|", REPORT_IT, SWITCH_TO_IT, REFUSE_LATER_ONES) + ")(\\$.*)?")
            .should()
            .callMethod(StateVersion.class, "latest")
            .because("the feature would stop working during the next upgrade; give it a constant in StateVersion");

    private static final String SHOW_IT = "NodeGauges|ProducerExpiry|LogService|KafkaProtocol|ReassignmentApi";
    private static final String CHANGE_OR_STORE_IT = "StateUpgrade|UpgradeFinalizer|LogsState|RaftGroupStorage";
    private static final String PASS_IT_ON = "LogView|RaftReplica|LogCatalog|LogOperations";

    @ArchTest
    static final ArchRule aNodeAsksWhatItsStateSupports = noClasses()
            .that()
            .resideInAPackage("io.walnut.node..")
            .and()
            .haveNameNotMatching(".*\\.(" + String.join("|", SHOW_IT, CHANGE_OR_STORE_IT, PASS_IT_ON) + ")(\\$.*)?")
            .should()
            .accessTargetWhere(target(fullNameMatching(
                    ".*\\.(LogStateMachine|LogView|\\w+Replica|LogCatalog|LogOperations)\\.(stateV|v)ersion\\(\\)")))
            .because("supports() names the feature, and a number does not");
}

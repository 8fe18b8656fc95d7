package io.walnut.node.raft.repair;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.properties.HasName.AndFullName.Predicates.fullNameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** Keeps the jobs steppable. {@link StorageMaintenance} has the thread that steps them in a node. */
@ArchTag("full")
@AnalyzeClasses(
        packages = {"io.walnut.node.raft.repair", "io.walnut.node.raft.clean", "io.walnut.node.raft.transport"},
        importOptions = {ImportOption.DoNotIncludeTests.class, ImportOption.DoNotIncludeJars.class})
class JobArchitectureTest {
    @ArchTest
    static final ArchRule jobsUseNoSystemClockNoThreadAndNoDivision = noClasses()
            .that()
            .haveNameMatching(".*\\.(repair\\..*|clean\\..*|LeaderLoss(\\$.*)?)")
            .and()
            .doNotBelongToAnyOf(StorageMaintenance.class)
            .should()
            .dependOnClassesThat()
            .haveNameMatching("java\\..*(Thread|Executor|ForkJoin|LockSupport|Timer|Clock).*|.*\\.RaftServer(\\$.*)?")
            .orShould()
            .accessTargetWhere(
                    target(
                            fullNameMatching(
                                    "java\\..*\\.(nanoTime|currentTimeMillis|now|sleep|\\w+Timeout|\\w+Async)\\(.*|.*Environment\\.system.*")));
}

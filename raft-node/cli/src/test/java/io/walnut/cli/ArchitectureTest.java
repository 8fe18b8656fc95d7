package io.walnut.cli;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import java.io.ObjectInputStream;

/** What the packages of the command line may depend on. */
@ArchTag("full")
@AnalyzeClasses(packages = "io.walnut.cli", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
    @ArchTest
    static final ArchRule commandsReachAClusterOnlyThroughTheClient = noClasses()
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.grpc..", "com.google.protobuf..", "org.apache.ratis..");

    /** They show that the public API of the client is enough. */
    @ArchTest
    static final ArchRule commandsOnLogsNeedOnlyTheClient = noClasses()
            .that()
            .resideInAnyPackage(
                    "io.walnut.cli.append",
                    "io.walnut.cli.read",
                    "io.walnut.cli.tail",
                    "io.walnut.cli.find",
                    "io.walnut.cli.get",
                    "io.walnut.cli.trim",
                    "io.walnut.cli.log",
                    "io.walnut.cli.cursor",
                    "io.walnut.cli.group",
                    "io.walnut.cli.context",
                    "io.walnut.cli.credentials",
                    "io.walnut.cli.output",
                    "io.walnut.cli.bench")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.walnut.node..", "io.walnut.wal..");

    /** To local clusters the server is a program with a configuration file, ports and signals. */
    @ArchTest
    static final ArchRule localClustersKnowTheServerAsAProgramOnly = noClasses()
            .that()
            .resideInAPackage("io.walnut.cli.local..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.cli.server",
                    "io.walnut.node",
                    "io.walnut.node.append..",
                    "io.walnut.node.config..",
                    "io.walnut.node.http..",
                    "io.walnut.node.metrics..",
                    "io.walnut.node.raft..",
                    "io.walnut.node.grpc..",
                    "io.walnut.node.service..",
                    "io.walnut.wal..");

    @ArchTest
    static final ArchRule onlyBenchmarksAndClonesUseLocalClusters = classes()
            .that()
            .resideInAPackage("io.walnut.cli.local..")
            .should()
            .onlyHaveDependentClassesThat()
            .resideInAnyPackage(
                    "io.walnut.cli", "io.walnut.cli.local", "io.walnut.cli.bench.cluster", "io.walnut.cli.cluster");

    @ArchTest
    static final ArchRule nothingIsDeserialised =
            noClasses().should().dependOnClassesThat().belongToAnyOf(ObjectInputStream.class);

    /** An executor stops repeating a task that has thrown an exception, and does not report it. */
    @ArchTest
    static final ArchRule noExecutorRepeatsATask =
            noClasses().should().accessTargetWhere(target(nameMatching("scheduleWithFixedDelay|scheduleAtFixedRate")));

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.walnut.(**)").should().beFreeOfCycles();
}

package io.walnut.wal.logs;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.Architectures.layeredArchitecture;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** Which package may depend on which. */
@ArchTag("full")
@AnalyzeClasses(
        packages = {"io.walnut.wal.logs", "io.walnut.wal.store"},
        importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
    @ArchTest
    static final ArchRule theStateKnowsOnlyJavaAndALogger = classes()
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage("io.walnut.wal..", "java..", "org.slf4j..", "org.jspecify.annotations..");

    @ArchTest
    static final ArchRule nothingNeedsTheEngineOrItsMetrics = noClasses()
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.wal.metrics", "io.walnut.wal.internal.engine", "io.walnut.wal.internal.recovery");

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.walnut.(**)").should().beFreeOfCycles();

    /** The index of named logs is the same whether a node applies it behind Raft or a store applies it directly. */
    @ArchTest
    static final ArchRule namedLogsKnowNothingOfTheLogBelow = noClasses()
            .that()
            .resideInAPackage("io.walnut.wal.logs..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.wal", "io.walnut.wal.internal..", "io.walnut.wal.recovery..", "io.walnut.wal.tool..");

    @ArchTest
    static final ArchRule thePackagesOfNamedLogsPointOneWay = layeredArchitecture()
            .consideringOnlyDependenciesInLayers()
            .layer("machine")
            .definedBy("..logs.machine")
            .layer("image")
            .definedBy("..logs.image")
            .layer("state")
            .definedBy("..logs.state")
            .layer("command and index")
            .definedBy("..logs.command", "..logs.index")
            .layer("values")
            .definedBy("..logs", "..logs.archive", "..logs.gaps")
            .whereLayer("machine")
            .mayNotBeAccessedByAnyLayer()
            .whereLayer("image")
            .mayOnlyBeAccessedByLayers("machine")
            .whereLayer("state")
            .mayOnlyBeAccessedByLayers("machine", "image")
            .whereLayer("command and index")
            .mayOnlyBeAccessedByLayers("machine", "image", "state");

    /** The classes that are named here work on a state from outside. */
    @ArchTest
    static final ArchRule noPartOfTheStateGetsTheWholeMachine = noClasses()
            .that()
            .resideInAPackage("..logs.machine")
            .and()
            .haveNameNotMatching(
                    ".*\\.(LogStateMachine|ExtentReader|ExtentSearch|HeapLimit|IdleProducers|IndexMaintenance|IndexPage"
                            + "|LargestLogs|LogExport|PagePlanner|StateCheck)(\\$.*)?")
            .should()
            .dependOnClassesThat()
            .haveSimpleName("LogStateMachine");

    @ArchTest
    static final ArchRule commandsAndTheIndexAreIndependent =
            slices().matching("..logs.(command|index)").should().notDependOnEachOther();

    @ArchTest
    static final ArchRule onlyTheStorageTouchesFiles = noClasses()
            .that()
            .resideInAPackage("io.walnut.wal.logs..")
            .should()
            .dependOnClassesThat()
            .haveFullyQualifiedName("java.nio.channels.FileChannel")
            .orShould()
            .dependOnClassesThat()
            .haveFullyQualifiedName("java.nio.file.Files");
}

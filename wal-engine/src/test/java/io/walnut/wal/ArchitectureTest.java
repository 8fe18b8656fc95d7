package io.walnut.wal;

import static com.tngtech.archunit.core.domain.JavaClass.Predicates.belongToAnyOf;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAPackage;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.fields;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.walnut.wal.internal.engine.Engine;
import io.walnut.wal.internal.engine.Scrubber;
import io.walnut.wal.tool.SegmentFile;

/** Which package may depend on which. */
@ArchTag("full")
@AnalyzeClasses(packages = "io.walnut", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
    private static final String API = "io.walnut.wal";
    private static final String ENGINE = "io.walnut.wal.internal.engine";
    private static final String RECOVERY = "io.walnut.wal.internal.recovery";

    /** No Raft, no gRPC, no Protobuf, nothing of the other modules: the engine is worth using alone. */
    @ArchTest
    static final ArchRule theEngineKnowsOnlyJavaAndALogger = classes()
            .that()
            .resideInAPackage("io.walnut.wal..")
            .and()
            .resideOutsideOfPackages("io.walnut.wal.metrics..", "io.walnut.wal.internal.compress..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage("io.walnut.wal..", "java..", "org.slf4j..", "org.jspecify.annotations..");

    @ArchTest
    static final ArchRule nothingOfTheEngineNeedsItsMetrics = noClasses()
            .that()
            .resideOutsideOfPackages("io.walnut.wal.metrics..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.walnut.wal.metrics..");

    @ArchTest
    static final ArchRule onlyOnePackageKnowsTheCompressionLibraries = classes()
            .that()
            .resideInAPackage("io.walnut.wal.internal.compress..")
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.wal.internal.compress..",
                    "java..",
                    "org.jspecify.annotations..",
                    "net.jpountz..",
                    "com.github.luben.zstd..");

    @ArchTest
    static final ArchRule allOfItIsTheEngine = classes()
            .should()
            .resideInAPackage("io.walnut.wal..")
            .as("no class of this module is outside io.walnut.wal");

    /** The facade shares its package with the options, values and exceptions that the engine uses, so it is left out here. */
    @ArchTest
    static final ArchRule packagesHaveNoCycles = slices().matching("io.walnut.(**)")
            .should()
            .beFreeOfCycles()
            .ignoreDependency(belongToAnyOf(Wal.class, Scrub.class), resideInAPackage(ENGINE));

    @ArchTest
    static final ArchRule nothingBelowTheFacadeKnowsIt = noClasses()
            .that()
            .resideInAnyPackage(API, "io.walnut.wal.internal..", "io.walnut.wal.io..", "io.walnut.wal.recovery..")
            .and()
            .doNotBelongToAnyOf(Wal.class, Scrub.class, WalObserver.class) // WalObserver.opened(Wal) is public API
            .should()
            .dependOnClassesThat()
            .belongToAnyOf(Wal.class, Scrub.class);

    @ArchTest
    static final ArchRule onlyTheFacadeUsesTheEngine = noClasses()
            .that()
            .resideOutsideOfPackage(ENGINE)
            .and()
            .doNotBelongToAnyOf(Wal.class, Scrub.class)
            .should()
            .dependOnClassesThat()
            .resideInAPackage(ENGINE);

    /** The compiler then keeps the mutex, and the state that it guards, inside the package. */
    @ArchTest
    static final ArchRule thePartsOfTheEngineArePackagePrivate = classes()
            .that()
            .resideInAPackage(ENGINE)
            .and()
            .doNotBelongToAnyOf(Engine.class, Scrubber.class)
            .should()
            .notBePublic();

    @ArchTest
    static final ArchRule theEngineHasNoPublicFields = fields().that()
            .areDeclaredIn(Engine.class)
            .or()
            .areDeclaredIn(Scrubber.class)
            .should()
            .notBePublic();

    @ArchTest
    static final ArchRule onlyTheEngineAndOneToolUseRecovery = noClasses()
            .that()
            .resideOutsideOfPackages(ENGINE, RECOVERY)
            .and()
            .doNotBelongToAnyOf(SegmentFile.class)
            .should()
            .dependOnClassesThat()
            .resideInAPackage(RECOVERY);

    @ArchTest
    static final ArchRule onlyTheStorageTouchesFiles = noClasses()
            .that()
            .resideInAnyPackage("io.walnut.wal.internal.format..", "io.walnut.wal.recovery..")
            .should()
            .dependOnClassesThat()
            .haveFullyQualifiedName("java.nio.channels.FileChannel")
            .orShould()
            .dependOnClassesThat()
            .haveFullyQualifiedName("java.nio.file.Files");
}

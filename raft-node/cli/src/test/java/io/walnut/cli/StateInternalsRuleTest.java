package io.walnut.cli;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.walnut.wal.logs.image.ImageCapture;
import io.walnut.wal.logs.image.ImagePacks;
import io.walnut.wal.logs.state.CursorState;

/** Is in this module because it has the engine, the node and the Kafka port on its class path. */
@ArchTag("full")
@AnalyzeClasses(
        packages = {"io.walnut.cli", "io.walnut.node", "io.walnut.wal.logs", "io.walnut.wal.store"},
        importOptions = {ImportOption.DoNotIncludeTests.class, StateVersionRulesTest.NoTestJars.class})
class StateInternalsRuleTest {
    @ArchTest
    static final ArchRule theStateIsReachedOnlyThroughTheStateMachine = classes()
            .that()
            .resideInAnyPackage("io.walnut.wal.logs.state", "io.walnut.wal.logs.index", "io.walnut.wal.logs.image")
            .and()
            .doNotBelongToAnyOf(CursorState.class, ImageCapture.class, ImagePacks.class)
            .should()
            .onlyHaveDependentClassesThat()
            .resideInAPackage("io.walnut.wal.logs..")
            .because("replicas stay equal only if commands make all changes");
}

package io.walnut.client;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;

/** What this module and its packages may know of. */
@ArchTag("full")
@AnalyzeClasses(packages = "io.walnut", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
    /** It runs on older Javas, in other people's services. */
    @ArchTest
    static final ArchRule theClientKnowsNothingOfTheServerTheEngineOrTheCommandLine = noClasses()
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node..",
                    "io.walnut.wal..",
                    "org.apache.ratis..",
                    "io.walnut.cli..",
                    "picocli..",
                    "me.tongfei..",
                    "com.github.freva..");

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.walnut.(**)").should().beFreeOfCycles();
}

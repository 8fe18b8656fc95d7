package io.walnut.node.kafka;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.properties.CanBeAnnotated.Predicates.annotatedWith;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;

import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;

/** What this module's packages may know of. */
@ArchTag("full")
@AnalyzeClasses(packages = "io.walnut.node.kafka", importOptions = ImportOption.DoNotIncludeTests.class)
class ArchitectureTest {
    @ArchTest
    static final ArchRule theProtocolDoesNotReachPastTheServiceLayer = noClasses()
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node.raft..",
                    "io.walnut.node.append..",
                    "io.walnut.node.read..",
                    "io.walnut.node.retention..",
                    "io.walnut.node.service.raft..",
                    "io.walnut.node.grpc..",
                    "org.apache.ratis..")
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(LogReplica.class, LogLeader.class);

    @ArchTest
    static final ArchRule onlyTheWireTouchesNetty = noClasses()
            .that()
            .resideOutsideOfPackage("io.walnut.node.kafka.wire")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("..io.netty..");

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.walnut.node.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule onlyTheServiceLayerUsesItsInternalMembers = noClasses()
            .that()
            .resideOutsideOfPackage("io.walnut.node.service..")
            .should()
            .accessTargetWhere(target(annotatedWith(ServiceInternal.class)));
}

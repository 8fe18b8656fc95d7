package io.walnut.node;

import static com.tngtech.archunit.core.domain.JavaAccess.Predicates.target;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideInAnyPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.resideOutsideOfPackage;
import static com.tngtech.archunit.core.domain.JavaClass.Predicates.type;
import static com.tngtech.archunit.core.domain.properties.CanBeAnnotated.Predicates.annotatedWith;
import static com.tngtech.archunit.core.domain.properties.HasName.Predicates.nameMatching;
import static com.tngtech.archunit.core.domain.properties.HasOwner.Predicates.With.owner;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.classes;
import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;
import static com.tngtech.archunit.library.dependencies.SlicesRuleDefinition.slices;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import com.tngtech.archunit.core.domain.JavaClass;
import com.tngtech.archunit.core.domain.JavaClasses;
import com.tngtech.archunit.core.importer.ImportOption;
import com.tngtech.archunit.junit.AnalyzeClasses;
import com.tngtech.archunit.junit.ArchTag;
import com.tngtech.archunit.junit.ArchTest;
import com.tngtech.archunit.lang.ArchRule;
import io.walnut.node.append.CommandLog;
import io.walnut.node.security.AuditLog;
import io.walnut.node.security.TlsContexts;
import io.walnut.node.service.call.ServiceInternal;
import io.walnut.node.service.state.LogLeader;
import io.walnut.node.service.state.LogReplica;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.io.ObjectInputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.apache.ratis.client.RaftClient;

/** What this module's packages may know of. */
@ArchTag("full")
@AnalyzeClasses(
        packages = {"io.walnut.node", "org.apache.ratis.server.impl"},
        importOptions = {ImportOption.DoNotIncludeTests.class, ImportOption.DoNotIncludeJars.class})
class ArchitectureTest {
    /** With the seam, which lies in a package of Ratis because it must. */
    @ArchTest
    static final ArchRule onlyRaftTouchesRatis = noClasses()
            .that()
            .resideOutsideOfPackages("io.walnut.node.raft..", "org.apache.ratis.server.impl")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("org.apache.ratis..");

    @ArchTest
    static final ArchRule onlyTheGrpcAdapterTouchesGrpc = noClasses()
            .that()
            .resideOutsideOfPackages("io.walnut.node.grpc..", "io.walnut.node.status")
            .should()
            .dependOnClassesThat(resideInAnyPackage("io.grpc..", "io.walnut.protocol..")
                    .and(resideOutsideOfPackage("..io.netty..")));

    @ArchTest
    static final ArchRule protocolsDoNotKnowEachOther =
            slices().matching("io.walnut.node.(grpc|http|rest)..").should().notDependOnEachOther();

    @ArchTest
    static final ArchRule whatProtocolsShareKnowsNoneOfThem = noClasses()
            .that()
            .resideInAnyPackage("io.walnut.node.web", "io.walnut.node.status")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage("io.walnut.node.grpc..", "io.walnut.node.http..", "io.walnut.node.rest..", "io.grpc..");

    /** The services for operators, in {@code grpc.admin}, may call the Raft group. */
    @ArchTest
    static final ArchRule protocolsDoNotReachPastTheServiceLayer = noClasses()
            .that()
            .resideInAnyPackage(
                    "io.walnut.node.grpc",
                    "io.walnut.node.http..",
                    "io.walnut.node.rest..",
                    "io.walnut.node.web",
                    "io.walnut.node.status")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node.raft..",
                    "io.walnut.node.append..",
                    "io.walnut.node.read..",
                    "io.walnut.node.retention..",
                    "io.walnut.node.service.raft..")
            .orShould()
            .dependOnClassesThat()
            .belongToAnyOf(LogReplica.class, LogLeader.class);

    @ArchTest
    static final ArchRule theServiceLayerKnowsNoProtocol = noClasses()
            .that()
            .resideInAPackage("io.walnut.node.service..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node.grpc..",
                    "io.walnut.node.http..",
                    "io.walnut.node.rest..",
                    "io.walnut.node.net..",
                    "io.walnut.protocol..",
                    "io.grpc..",
                    "com.fasterxml..");

    /** Batches are stored in Protobuf's encoding. */
    @ArchTest
    static final ArchRule theServiceLayerUsesProtobufOnlyToScanBatches = noClasses()
            .that()
            .resideInAPackage("io.walnut.node.service..")
            .and()
            .doNotHaveSimpleName("BatchCheck")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("com.google.protobuf..");

    @ArchTest
    static final ArchRule onlyTheServiceLayerAuditsChanges = noClasses()
            .that()
            .resideOutsideOfPackage("io.walnut.node.service..")
            .should()
            .accessTargetWhere(target(nameMatching("changed")).and(target(owner(type(AuditLog.class)))));

    @ArchTest
    static final ArchRule onlyPortsTouchNetty = noClasses()
            .that()
            .resideOutsideOfPackages(
                    "io.walnut.node.net",
                    "io.walnut.node.http",
                    "io.walnut.node.rest.wire",
                    "io.walnut.node.grpc",
                    "io.walnut.node.raft.entry",
                    "io.walnut.node.raft.transport.wire")
            .and()
            .doNotBelongToAnyOf(TlsContexts.class) // certificates are tried in a handshake before they are accepted
            .should()
            .dependOnClassesThat()
            .resideInAPackage("..io.netty..");

    /**
     * A node runs inside tests of services, and Spring Boot 4.1.0 pins gRPC 1.80 with Netty 4.1 there. This reads the class files,
     * because ArchUnit does not see the types in stack map frames, which the verifier loads.
     */
    @ArchTest
    static void noClassNeedsTheEventLoopsOfNetty42(JavaClasses classes) throws IOException {
        Pattern onlyIn42 = Pattern.compile("/io/netty/[\\w/]*Io(EventLoop|Handle|Registration|Ops)");
        for (JavaClass each : classes) {
            String file =
                    Files.readString(Path.of(each.getSource().orElseThrow().getUri()), ISO_8859_1);
            assertThat(onlyIn42.matcher(file).find()).as(each.getName()).isFalse();
        }
    }

    @ArchTest
    static final ArchRule theWireKnowsOnlyConnectionsEntriesAndVersions = classes()
            .that()
            .resideInAPackage("io.walnut.node.raft.transport.wire")
            .should()
            .onlyDependOnClassesThat(resideInAnyPackage(
                            "io.walnut.node.raft.transport.wire",
                            "io.walnut.node.raft.entry",
                            "io.walnut.node.net",
                            "io.walnut.node.security",
                            "io.grpc.netty.shaded.io.netty..",
                            "org..",
                            "java..",
                            "jdk.net")
                    .or(type(StateVersion.class)));

    /** Ratis deserialises Java objects only in these methods, which its client and its gRPC transport call. */
    @ArchTest
    static final ArchRule nothingIsDeserialised = noClasses()
            .should()
            .dependOnClassesThat()
            .belongToAnyOf(ObjectInputStream.class, RaftClient.class)
            .orShould()
            .accessTargetWhere(target(nameMatching(
                    "toObject|toThrowable|bytes2Object|readObject|toRaftClientReply|toGroup(List|Info)Reply")));

    /** An executor stops repeating a task that has thrown an exception, and does not report it. */
    @ArchTest
    static final ArchRule onlyPeriodicTasksAreRepeated = noClasses()
            .that()
            .resideOutsideOfPackage("io.walnut.node.task")
            .should()
            .accessTargetWhere(target(nameMatching("scheduleWithFixedDelay|scheduleAtFixedRate")));

    @ArchTest
    static final ArchRule theSeamKnowsNothingOfUs = noClasses()
            .that()
            .resideInAnyPackage("org.apache.ratis.server.impl")
            .should()
            .dependOnClassesThat()
            .resideInAPackage("io.walnut..");

    /** The batcher works with any log, and is tested without one. Only its adapter knows the Raft group. */
    @ArchTest
    static final ArchRule theBatcherKnowsOnlyCommandsAndMetrics = classes()
            .that()
            .resideInAPackage("io.walnut.node.append..")
            .and()
            .doNotBelongToAnyOf(CommandLog.class)
            .should()
            .onlyDependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node.append..",
                    "io.walnut.node.metrics..",
                    "io.walnut.node.task..",
                    "io.walnut.wal.logs..",
                    "com.codahale.metrics..",
                    "java..",
                    "org.slf4j..",
                    "org.jspecify.annotations..");

    @ArchTest
    static final ArchRule theConfigurationKnowsNothingOfTheNode = noClasses()
            .that()
            .resideInAPackage("io.walnut.node.config..")
            .should()
            .dependOnClassesThat()
            .resideInAnyPackage(
                    "io.walnut.node",
                    "io.walnut.node.append..",
                    "io.walnut.node.http..",
                    "io.walnut.node.metrics..",
                    "io.walnut.node.raft..",
                    "io.walnut.node.grpc..",
                    "io.walnut.node.service..",
                    "io.walnut.wal..");

    @ArchTest
    static final ArchRule packagesHaveNoCycles =
            slices().matching("io.walnut.(**)").should().beFreeOfCycles();

    @ArchTest
    static final ArchRule onlyTheServiceLayerUsesItsInternalMembers = noClasses()
            .that()
            .resideOutsideOfPackage("io.walnut.node.service..")
            .should()
            .accessTargetWhere(target(annotatedWith(ServiceInternal.class)));
}

package io.walnut.simulation;

import static com.tngtech.archunit.lang.syntax.ArchRuleDefinition.noClasses;

import com.tngtech.archunit.base.DescribedPredicate;
import com.tngtech.archunit.core.domain.JavaAccess;
import com.tngtech.archunit.core.domain.JavaMethodReference;
import com.tngtech.archunit.core.importer.ClassFileImporter;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The simulated packages take their clocks, timeouts, threads and random numbers from {@code Environment}. */
@Tag("full")
class DeterminismRuleTest {
    private static final String SIMULATED =
            "io\\.walnut\\.(wal\\.logs\\.|node\\.(ReplicatedLogs|LogMaintenance|(append|batch|keys|pack|rate|read|retention|service|tier|raft\\.clock|kafka\\.(fetch|produce|records|topic|transaction))\\.)).*";

    private static final Pattern FORBIDDEN = Pattern.compile(String.join(
            "|",
            "System\\.(nanoTime|currentTimeMillis)",
            "java\\.time\\.\\w+\\.(now|system)",
            "Environment\\.system",
            "lang\\.Thread\\.(<init>|of|sleep|startVirtual|join)",
            "LockSupport\\.park(Nanos|Until)|\\.wait\\(|TimeUnit\\.(sleep|timed)",
            "\\.(await\\w*|get|poll|offer|try\\w+|\\w+Timeout|delayedExecutor)\\(.*TimeUnit",
            "Executors\\.new\\w*Scheduled|ScheduledThreadPoolExecutor|Executors\\.new(?!.*ThreadFactory)",
            "CompletableFuture\\.\\w+Async\\((?!.*Executor)|\\.parallel(Stream)?\\(",
            "memoizeWithExpiration|ThreadLocalRandom|Random\\.<init>|randomUUID|shuffle\\(java.util.List\\)"));

    private static final Pattern EXEMPT = Pattern.compile(
            // Exceptions: random file names, which affect no decision, and calls between members, which are not
            // simulated.
            "\\.(ImageLayers|IndexFileWriter|ExternalSort|ForwardedCalls)\\b");

    @Test
    void simulatedCodeUsesNoSystemClockOrThread() {
        noClasses()
                .that()
                .haveNameMatching(SIMULATED)
                .should()
                .accessTargetWhere(DescribedPredicate.describe(
                        "the simulation cannot control it", DeterminismRuleTest::isForbidden))
                .check(new ClassFileImporter()
                        .withImportOption(
                                location -> !location.contains("test-classes") && !location.contains("-tests.jar"))
                        .importPackages("io.walnut.node", "io.walnut.wal.logs"));
    }

    /** A reference such as {@code lock::tryLock} is how a timed wait is passed to the environment. */
    private static boolean isForbidden(JavaAccess<?> access) {
        String target = access.getTarget().getFullName();
        return FORBIDDEN.matcher(target).find()
                && !EXEMPT.matcher(access.getOriginOwner().getName()).find()
                && !(access instanceof JavaMethodReference && target.endsWith("TimeUnit)"));
    }
}

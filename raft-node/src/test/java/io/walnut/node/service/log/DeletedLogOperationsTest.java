package io.walnut.node.service.log;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.reflect.Reflection;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServedMember;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.read.TopicScan;
import io.walnut.node.service.state.LogLeader;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import io.walnut.wal.logs.command.LogSeries;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;
import org.junit.jupiter.api.io.TempDir;

/** Calls that overlap with an undelete. {@code EffectPermissionsTest} has the permissions. */
class DeletedLogOperationsTest {
    /** What the test's thread does before its next call of a method of the leader. */
    private static final ThreadLocal<Map<String, Executable>> BEFORE = ThreadLocal.withInitial(ConcurrentHashMap::new);

    private static ServedMember member;
    private static NodeService service;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        member = new ServedMember(ServedMember.options(directory, 1).getFirst()).awaitLeading();
        member.leader
                .submit(new Command.Upgrade(StateVersion.DELETED_PARTITIONS))
                .join();
        LogLeader leader = Reflection.newProxy(LogLeader.class, (_, method, arguments) -> {
            Executable first = BEFORE.get().remove(method.getName());
            if (first != null) {
                first.execute();
            }
            return method.invoke(member.leader, arguments);
        });
        service = member.newService(leader, new NodeMetrics());
    }

    @AfterAll
    static void stop() throws Exception {
        service.close();
        member.close();
    }

    private static LogInfo create(String name) throws ServiceException {
        return service.logs().create(CALL, name, Map.of(), false).log();
    }

    private static void delete(String name) throws ServiceException {
        service.deletes().delete(CALL, name, Command.ANY_LOG, false);
    }

    private static void undelete(LogInfo log, String name) throws ServiceException {
        var _ = service.deletedLogs().undelete(CALL, log.name(), log.id(), name, false, false);
    }

    @Test
    void anUndeleteDoesNotBringBackALaterDeletionThanTheOneThatItHasChecked() throws Exception {
        LogInfo log = create("mine");
        delete("mine");
        BEFORE.get().put("nowMs", () -> {
            undelete(log, "secret");
            delete("secret");
        });
        assertThatThrownBy(() -> undelete(log, "copy")).hasMessageContaining("try again");
        assertThat(member.replica.find("copy")).isEmpty();
        var _ = service.deletedLogs().undelete(CALL, "secret", log.id(), "secret", false, false);
    }

    @Test
    void noOtherUndeleteGetsBetweenTheCheckAndTheCommand() throws Exception {
        LogInfo log = create("contested");
        delete("contested");
        BEFORE.get()
                .put(
                        "change",
                        () -> assertThatThrownBy(() -> undelete(log, "second")).hasMessageContaining("try again"));
        undelete(log, "first");
        assertThat(BEFORE.get()).isEmpty();
        assertThat(member.replica.find("first")).isPresent();
    }

    @Test
    void aScanDoesNotFollowItsLogToAnotherName() throws Exception {
        LogInfo log = create("followed");
        var series = new LogSeries(log.name(), log.id(), 0);
        try (TopicScan scan =
                service.reads().scan(CALL, series, List.of(new LogOffset(log, 0)), null, Consistency.LOCAL)) {
            delete("followed");
            undelete(log, "elsewhere");
            assertThatThrownBy(scan::chooseNext).hasMessageContaining("'followed'");
        }
    }
}

package io.walnut.node.service.log;

import static io.walnut.node.service.ServedMember.CALL;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.node.security.Caller;
import io.walnut.node.service.ServedMember;
import io.walnut.node.service.call.ServiceException;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class PartitionGuardTest {
    private static ServedMember member;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        member = new ServedMember(ServedMember.options(directory, 1).getFirst()).awaitLeading();
        member.leader
                .submit(new Command.Upgrade(StateVersion.TOPIC_DECLARATIONS))
                .join();
    }

    @AfterAll
    static void stop() throws Exception {
        member.close();
    }

    private static boolean create(String name) throws ServiceException {
        return member.service.logs().create(CALL, name, Map.of(), true).created();
    }

    private static void delete(String name) throws ServiceException {
        member.service.deletes().delete(CALL, name, Command.ANY_LOG, false);
    }

    @Test
    void aNameIsEitherALogOrATopic() throws Exception {
        member.service.topics().create(CALL, "topic", 1, Map.of(), 0);
        create("plain");
        assertThatThrownBy(() -> create("topic")).hasMessageContaining("is a topic");
        assertThatThrownBy(() -> create("plain/0")).hasMessageContaining("hide the log 'plain'");
        for (String name : List.of("topic/1", "plain/7", "plain/7/0", "plain/00")) {
            assertThat(create(name)).isTrue();
        }
    }

    @Test
    void aTopicGetsNoHole() throws Exception {
        member.service.topics().create(CALL, "whole", 2, Map.of(), 0);
        assertThatThrownBy(() -> create("whole/3")).hasMessageContaining("would leave a hole");
        for (String name : List.of("whole/2", "whole/3", "user/0", "user/9")) {
            assertThat(create(name)).isTrue();
        }
    }

    @Test
    void aCreationInFlightHoldsItsName() throws Exception {
        var guard = new PartitionGuard(member.replica, member.service.catalog().names());
        var command = new CompletableFuture<Boolean>();
        var _ = guard.createSeries("race", () -> command);
        assertThatThrownBy(() -> guard.createLog(Caller.inProcess("n1"), "race", () -> command)
                        .getNow(false))
                .hasMessageContaining("is being created");
        command.complete(false);
        assertThat(guard.createLog(Caller.inProcess("n1"), "race", () -> command))
                .isCompleted();
    }

    @Test
    void aNameThatAlreadyHasBothKindsKeepsWorking() throws Exception {
        member.service.topics().create(CALL, "both", 1, Map.of(), 0);
        member.leader.create("both", Map.of(), false).join();
        assertThat(create("both")).isFalse();
        assertThat(create("both/0")).isFalse();
        delete("both");
        delete("both/0");
    }

    @Test
    void onlyTheLastPartitionIsDeletedAndOnlyByForce() throws Exception {
        member.service.topics().create(CALL, "grown", 2, Map.of(), 0);
        create("grown/2");
        member.service.catalog().create(CALL, "old", 3, Map.of(), LogAttributes.NONE);
        for (String name : List.of("grown/0", "grown/1", "grown/2", "old/0", "old/1", "old/2")) {
            assertThatThrownBy(() -> delete(name)).hasMessageContaining("is a partition");
        }
        assertThatThrownBy(() -> member.service.deletes().delete(CALL, "old/1", Command.ANY_LOG, true))
                .hasMessageContaining("is a partition");
        member.service.deletes().delete(CALL, "old/2", Command.ANY_LOG, true);
        assertThat(member.service.catalog().names().count("old")).isEqualTo(2);
    }

    @Test
    void logsThatMerelyHaveNumbersAreDeleted() throws Exception {
        for (int number = 0; number < 3; number++) {
            member.leader.submit(new Command.Create(0, "account/" + number)).join();
        }
        delete("account/1");
        assertThat(member.replica.find("account/1")).isEmpty();
    }
}

package io.walnut.cli.interfaces;

import static io.walnut.testing.Await.await;
import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import io.walnut.client.DeletedLog;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What the commands say about deletions. */
@Tag("full")
class DeletionCommandsTest {
    private static AllPorts ports;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        ports = new AllPorts(directory, 1);
    }

    @AfterAll
    static void stop() throws Exception {
        ports.close();
    }

    @Test
    void rmSaysUntilWhenItCanBeUndoneAndAReadSaysHow() throws Exception {
        ports.cli("log create orders --partitions 2");
        var removal = ports.run("", "log rm orders --output json");

        DeletedLog kept = ports.java.listDeleted("orders").getFirst();
        assertThat(removal.err())
                .contains("'walnut log undelete orders --id " + kept.id(), "until " + kept.keptUntil());
        JsonNode fields = AllPorts.JSON.readTree(removal.out());
        assertThat(fields.get("removed").asText()).isEqualTo("orders");
        assertThat(fields.get("kept_until").asText()).isEqualTo(kept.keptUntil().toString());
        for (String read :
                new String[] {"read orders", "tail orders", "read orders/1", "get orders k", "log describe orders"}) {
            assertThat(ports.run("", read).err()).as(read).contains("'walnut log undelete orders'");
        }
        ports.java.purge(kept);
        assertThat(ports.run("", "read orders").err())
                .contains("there is no log")
                .doesNotContain("undelete");
    }

    @Test
    void rmSaysThatAFinalDeletionCannotBeUndone() throws Exception {
        ports.java.createLog("_kafka/unused");
        var removal = ports.run("", "log rm _kafka/unused --output json");

        assertThat(removal.err()).contains("cannot be undone");
        assertThat(AllPorts.JSON.readTree(removal.out()).get("recoverable").toString())
                .isEqualTo("false");
    }

    @Test
    void undeleteTakesTheOnlyLogWithRecordsAndNamesTheOthers() throws Exception {
        ports.cli("one\n", "append --create jobs");
        long first = ports.cli("log rm jobs").get("id").asLong();
        ports.java.createLog("jobs");
        long empty = ports.cli("log rm jobs").get("id").asLong();

        assertThat(ports.run("", "log undelete jobs").err())
                .contains("brought back the id " + first + " (1 records", "--id chooses one: " + empty + " (0 records");

        ports.java.delete("jobs");
        ports.cli("two\n", "append --create jobs");
        ports.java.delete("jobs");
        assertThat(ports.run("", "log undelete jobs").err()).contains("choose one with --id", first + " (1 records");
        ports.cli("log undelete jobs --id " + first);
        assertThat(ports.cli("", "read jobs").strip()).isEqualTo("one");
    }

    @Test
    void aRefusedUndeleteNamesTheTopic() throws Exception {
        ports.cli("log create acc --partitions 2");
        ports.cli("log rm acc");
        ports.cli("log create acc --partitions 2");
        assertThat(ports.run("", "log undelete acc").err())
                .contains("topic 'acc' already exists")
                .doesNotContain("acc/0");

        ports.java.createLog("numbered/1");
        assertThat(ports.run("", "log undelete acc --as numbered").err())
                .contains("the name 'numbered', because log 'numbered/1' already exists");
    }

    @Test
    void deletionsAreEventsOfTheTimeline() throws Exception {
        await(
                "the timeline has begun",
                () -> !ports.console("timeline").get("samples").isEmpty());
        ports.java.createLog("watched");
        ports.java.delete("watched");
        ports.cli("log undelete watched");

        await(
                "the timeline has the undelete",
                () -> ports.cli("", "explain what-happened").contains("A log was undeleted: watched"));
        assertThat(ports.cli("", "explain what-happened")).contains("A log was deleted: watched");
    }
}

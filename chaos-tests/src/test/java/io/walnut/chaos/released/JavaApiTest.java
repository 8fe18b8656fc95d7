package io.walnut.chaos.released;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The starter is checked in its own module. */
public class JavaApiTest {
    private static final List<String> API = List.of(
            "io.walnut.client",
            "io.walnut.testcontainers",
            "io.walnut.chaos.sim",
            "io.walnut.node.EmbeddedWalnut",
            "io.walnut.wal",
            "io.walnut.wal.io",
            "io.walnut.wal.metrics",
            "io.walnut.wal.record",
            "io.walnut.wal.recovery",
            "io.walnut.wal.store",
            "io.walnut.wal.tool");

    public interface Before {
        void kept(int number);

        void removed();

        int changed();

        void getsADefault();

        default void losesItsDefault() {}
    }

    public interface After {
        void kept(int number);

        long changed();

        default void getsADefault() {}

        void losesItsDefault();

        default void added() {}
    }

    @Test
    void programsOfTheLastReleaseStillLink() throws IOException {
        JavaApi.check(Path.of("src/test/resources/released/java-api.txt"), API);
    }

    @Test
    void theManualListsTheSamePackages() throws IOException {
        assertThat(Files.readString(Path.of("../docs/reference/compatibility.md")))
                .contains(API.stream().map(name -> "`" + name + "`").toList());
    }

    @Test
    void onlyChangesThatBreakAProgramAreReported(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("api");
        JavaApi.describe(List.of(Before.class)).write(file);
        Files.writeString(file, Files.readString(file).replace("$Before", "$After"));

        assertThat(JavaApi.breaks(Listing.read(file), JavaApi.describe(List.of(After.class))))
                .map(line -> line.replace(After.class.getName(), "T"))
                .containsExactly(
                        "removed from T: changed() int",
                        "removed from T: removed() void",
                        "abstract in T: requires losesItsDefault()");
    }
}

package io.walnut.node.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.LogReader;
import io.walnut.client.Record;
import io.walnut.client.Walnut;
import io.walnut.node.Members;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** Gives the tests of a class a node and a client. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class WithNode {
    private Members members;
    String endpoint;
    Walnut walnut;

    @BeforeAll
    void startNode(@TempDir Path directory) throws Exception {
        members = new Members(1);
        members.startAll(directory);
        endpoint = members.endpoints();
        walnut = Walnut.connect(endpoint);
    }

    @AfterAll
    void stopNode() {
        walnut.close();
        members.close();
    }

    static Record record(String value) {
        return Record.of(value.getBytes(UTF_8));
    }

    List<String> values(String log) {
        List<String> values = new ArrayList<>();
        try (LogReader reader = walnut.read(log, 0)) {
            reader.forEach(record -> values.add(new String(record.value(), UTF_8)));
        }
        return values;
    }
}

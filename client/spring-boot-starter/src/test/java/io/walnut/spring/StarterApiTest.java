package io.walnut.spring;

import io.walnut.chaos.released.JavaApi;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;

class StarterApiTest {
    @Test
    void programsOfTheLastReleaseStillLink() throws IOException {
        JavaApi.check(Path.of("src/test/resources/released-api.txt"), List.of("io.walnut.spring"));
    }
}

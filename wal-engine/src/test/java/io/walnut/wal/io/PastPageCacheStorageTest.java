package io.walnut.wal.io;

import java.io.IOException;
import org.junit.jupiter.api.Tag;

/** The same storage, with durable writes that go past the page cache, where the file system of the test can do that. */
@Tag("full")
class PastPageCacheStorageTest extends FileChannelStorageTest {
    @Override
    protected Storage storage() throws IOException {
        return FileChannelStorage.at(directory, true);
    }
}

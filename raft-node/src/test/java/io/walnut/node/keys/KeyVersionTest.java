package io.walnut.node.keys;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.util.Random;
import org.junit.jupiter.api.Test;

class KeyVersionTest {
    @Test
    void aVersionComesBackAsItWasAndAChangedCharacterIsRefused() {
        var random = new Random(1);
        for (int round = 0; round < 2000; round++) {
            byte[] key = new byte[random.nextInt(1 + random.nextInt(300))];
            random.nextBytes(key);
            long[] n = random.longs(7).map(each -> each >> random.nextInt(64)).toArray();
            var version = new KeyVersion(n[0], n[1], n[2], n[3], n[4], n[5], n[6], ByteBuffer.wrap(key));
            String text = version.text();
            assertThat(text).matches("A[\\w-]+");
            assertThat(KeyVersion.parse(text)).hasValue(version);

            char[] changed = text.toCharArray();
            changed[random.nextInt(changed.length - 1)] += (char) random.nextInt(1, 200);
            assertThat(KeyVersion.parse(new String(changed))).isEmpty();
        }
    }
}

package io.walnut.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RecordCheckTest {
    private final RecordCheck check = new RecordCheck(7, 40);

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "012|10|",
                "02|10|offset 11 holds record 2 of its writer; expected record 1",
                "0122|10|offset 13 holds record 2 of its writer; expected record 3",
                "102|10|offset 10 holds record 1 of its writer; expected record 0",
                "01|10|3 records of a writer were acknowledged, but 2 were read",
                "012|11|records were read at other offsets than were acknowledged"
            })
    void lossDuplicatesDisorderAndShiftsAreFound(String numbers, long firstOffset, @Nullable String violation) {
        for (int i = 0; i < 3; i++) {
            assertThat(check.acknowledged(10L + i)).isEqualTo(i);
        }
        for (int i = 0; i < numbers.length(); i++) {
            check.read(firstOffset + i, check.value(Character.digit(numbers.charAt(i), 10)));
        }
        assertThat(check.violation()).isEqualTo(Optional.ofNullable(violation));
    }

    @Test
    void aFlippedBitIsFound() {
        byte[] value = check.value(check.acknowledged(0));
        value[39] ^= 1;
        check.read(0, value);
        assertThat(check.violation()).contains("the record at offset 0 differs from what was appended");
    }
}

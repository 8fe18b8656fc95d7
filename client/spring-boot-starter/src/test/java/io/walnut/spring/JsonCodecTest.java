package io.walnut.spring;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.annotation.JsonAutoDetect;
import com.fasterxml.jackson.annotation.JsonInclude;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import tools.jackson.databind.SerializationFeature;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.json.JsonMapper;

class JsonCodecTest {
    private final JsonMapper defaults = new JsonMapper();

    @ParameterizedTest
    @EnumSource(names = {"WRITE_ENUMS_USING_TO_STRING", "WRITE_ENUMS_USING_INDEX", "WRITE_ENUMS_TO_LOWERCASE"})
    void anotherFormOfEnumsIsNoticed(EnumFeature feature) {
        JsonMapper changed = JsonMapper.builder()
                .configure(feature, !feature.enabledByDefault())
                .build();
        assertThat(JsonCodec.writeDifferently(defaults, changed)).isTrue();
    }

    @Test
    void settingsThatLeaveOutOrShiftValuesAreNoticed() {
        assertThat(List.of(
                        JsonMapper.builder().disable(DateTimeFeature.ONE_BASED_MONTHS),
                        JsonMapper.builder()
                                .changeDefaultPropertyInclusion(
                                        all -> all.withValueInclusion(JsonInclude.Include.NON_EMPTY)),
                        JsonMapper.builder()
                                .changeDefaultVisibility(
                                        all -> all.withFieldVisibility(JsonAutoDetect.Visibility.NONE))))
                .allMatch(changed -> JsonCodec.writeDifferently(defaults, changed.build()));
    }

    @Test
    void indentationDoesNotMatter() {
        JsonMapper changed =
                JsonMapper.builder().enable(SerializationFeature.INDENT_OUTPUT).build();
        assertThat(JsonCodec.writeDifferently(defaults, changed)).isFalse();
    }
}

package io.walnut.cli.options;

import io.walnut.client.OffsetSelector;
import io.walnut.text.LogEdge;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses an argument that selects a position in a log. */
public final class TargetConverter implements ITypeConverter<OffsetSelector> {
    @Override
    public OffsetSelector convert(String text) {
        if (text.matches("[0-9]{1,18}")) {
            return OffsetSelector.offset(Long.parseLong(text));
        }
        if (!text.matches("[0-9].*")) {
            LogEdge edge = LogEdge.parse(text)
                    .orElseThrow(() -> new TypeConversionException("found '" + text
                            + "', expected start, end, a time such as 2h or 2026-01-31, or an offset"));
            return edge == LogEdge.START ? OffsetSelector.START : OffsetSelector.END;
        }
        return OffsetSelector.time(new WhenConverter().convert(text));
    }
}

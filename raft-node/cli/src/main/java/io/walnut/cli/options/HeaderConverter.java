package io.walnut.cli.options;

import io.walnut.client.Header;
import java.nio.charset.StandardCharsets;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses {@code name=value}. */
public final class HeaderConverter implements ITypeConverter<Header> {
    @Override
    public Header convert(String text) {
        int equals = text.indexOf('=');
        if (equals < 1) {
            throw new TypeConversionException("'" + text + "' is not a header; expected NAME=VALUE");
        }
        return Header.of(text.substring(0, equals), text.substring(equals + 1).getBytes(StandardCharsets.UTF_8));
    }
}

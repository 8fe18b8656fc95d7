package io.walnut.cli.append;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import io.walnut.cli.output.BadInputException;
import io.walnut.client.Record;
import io.walnut.json.InvalidJsonException;
import io.walnut.json.JsonFields;
import io.walnut.json.RecordParser;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;

/** Decodes the lines that {@code walnut read --output jsonl} prints. */
final class JsonLines {
    private static final String BYTE_ORDER_MARK = "\u00ef\u00bb\u00bf";

    private JsonLines() {}

    /** Returns whether a line has only white space, after the byte order mark with which each of several concatenated files may begin. */
    static boolean isBlank(byte[] source, int start, int length) {
        for (int at = start + markBytes(source, start, length); at < start + length; at++) {
            if (!Character.isWhitespace(source[at])) {
                return false;
            }
        }
        return true;
    }

    private static int markBytes(byte[] source, int start, int length) {
        return new String(source, start, Math.min(3, length), ISO_8859_1).equals(BYTE_ORDER_MARK) ? 3 : 0;
    }

    static Record parse(long line, byte[] source, int start, int length) throws IOException {
        String begin = new String(source, start, Math.min(2, length), ISO_8859_1);
        if (begin.equals("\u00ff\u00fe") || begin.equals("\u00fe\u00ff") || begin.contains("\0")) {
            throw new BadInputException("the input is UTF-16; expected UTF-8: save it again in that encoding");
        }
        int mark = markBytes(source, start, length);
        String expected = "line " + line
                + " is not one JSON object in UTF-8; expected the output of 'walnut read --output jsonl'";
        try {
            String text = UTF_8.newDecoder()
                    .decode(ByteBuffer.wrap(source, start + mark, length - mark))
                    .toString();
            try (JsonParser parser = JsonFields.FACTORY.createParser(text.toCharArray())) {
                if (parser.nextToken() == JsonToken.START_ARRAY) {
                    throw new BadInputException("line " + line
                            + " begins an array; expected one record on each line, as jq -c '.[]' prints them");
                }
                if (parser.currentToken() == null) {
                    throw new BadInputException(expected);
                }
                Record record = RecordParser.read(text, parser, null);
                if (parser.nextToken() != null) {
                    throw new BadInputException(
                            expected + (text.strip().contains("\r") ? ", whose lines end with a line feed" : ""));
                }
                return record;
            }
        } catch (JsonProcessingException | CharacterCodingException e) {
            throw new BadInputException(expected);
        } catch (InvalidJsonException e) {
            throw new BadInputException("line " + line + ": " + e.getMessage());
        }
    }
}

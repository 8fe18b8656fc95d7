package io.walnut.cli.options;

import java.io.File;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.StreamTokenizer;
import java.io.StringReader;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.ParameterException;

/**
 * Reads the arguments that {@code @FILE} stands for, in picocli's format. Picocli's own reader is of no use here, because it also replaces
 * the values in the file that begin with {@code @}.
 */
final class ArgumentFile {
    private static final int MAX_BYTES = 1 << 20;

    /** Counts as white space outside quotes, and no argument can contain it. */
    private static final String LINE_END = "\0";

    private ArgumentFile() {}

    static boolean isNamedBy(String argument) {
        return argument.startsWith("@") && new File(argument.substring(1)).exists();
    }

    static List<String> read(CommandLine command, String argument) {
        try (InputStream in = new FileInputStream(argument.substring(1))) {
            byte[] bytes = in.readNBytes(MAX_BYTES + 1);
            if (bytes.length > MAX_BYTES) {
                throw new ParameterException(command, argument + " is too large; expected at most 1 MiB of arguments");
            }
            String text = StandardCharsets.UTF_8
                    .newDecoder()
                    .decode(ByteBuffer.wrap(bytes))
                    .toString();
            // The tokenizer would end an open quotation with its line.
            List<String> words =
                    words(text.lines().map(line -> line + LINE_END + "\n").collect(Collectors.joining()));
            if (words.stream().anyMatch(word -> word.contains(LINE_END))) {
                throw new ParameterException(
                        command,
                        argument
                                + " has a quotation mark that is not closed in its line; put a value such as O'Brien in double quotes");
            }
            return words;
        } catch (CharacterCodingException e) {
            throw new ParameterException(command, argument + " is not UTF-8; save it again in that encoding", e);
        } catch (IOException e) {
            throw new ParameterException(command, "cannot read the arguments in " + e.getMessage(), e);
        }
    }

    private static List<String> words(String text) throws IOException {
        var tokens = new StreamTokenizer(new StringReader(text));
        tokens.resetSyntax();
        tokens.wordChars(' ', 255);
        tokens.whitespaceChars(0, ' ');
        tokens.quoteChar('"');
        tokens.quoteChar('\'');
        tokens.commentChar('#');
        List<String> words = new ArrayList<>();
        while (tokens.nextToken() != StreamTokenizer.TT_EOF) {
            words.add(tokens.sval);
        }
        return words;
    }
}

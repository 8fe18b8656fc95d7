package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static java.nio.charset.StandardCharsets.ISO_8859_1;

import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.service.queue.JobOperations;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The receipts and the result of a settlement. A URL is too short for the receipts of a full take, so a request without the parameter
 * {@code receipt} has them at the start of its body:
 *
 * <pre>
 *  receipts, separated by line ends, commas or spaces | empty line | result
 * </pre>
 */
final class SettlementBody {
    /** A receipt has at most 55 characters. */
    private static final int MAX_RECEIPTS_BYTES = 64 * JobOperations.MAX_JOBS;

    private static final String BYTE_ORDER_MARK = "\u00ef\u00bb\u00bf";
    private static final Pattern EMPTY_LINE = Pattern.compile("\n\r?\n");
    private static final Splitter RECEIPTS =
            Splitter.on(CharMatcher.anyOf(", \t\r\n")).omitEmptyStrings();

    private final List<String> receipts;
    private final byte[] result;

    private SettlementBody(List<String> receipts, byte[] result) {
        this.receipts = receipts;
        this.result = result;
    }

    static SettlementBody of(RestRequest request, byte[] body) throws ProblemException {
        if (request.has("receipt")) {
            return new SettlementBody(Splitter.on(',').splitToList(request.text("receipt")), body);
        }
        if (body.length == 0) {
            throw invalid(
                    "the parameter 'receipt' is missing; add it to the query of the URL, or send the receipts as the body");
        }
        String start = new String(body, 0, Math.min(body.length, MAX_RECEIPTS_BYTES), ISO_8859_1);
        int first = start.startsWith(BYTE_ORDER_MARK) ? BYTE_ORDER_MARK.length() : 0;
        Matcher emptyLine = EMPTY_LINE.matcher(start);
        if (emptyLine.find()) {
            return new SettlementBody(
                    RECEIPTS.splitToList(start.substring(first, emptyLine.start())),
                    Arrays.copyOfRange(body, emptyLine.end(), body.length));
        }
        if (request.has("result_log") || body.length > MAX_RECEIPTS_BYTES) {
            throw invalid(
                    "found neither the parameter 'receipt' nor an empty line in the body; add the parameter, or begin the body with up to "
                            + JobOperations.MAX_JOBS + " receipts and an empty line");
        }
        return new SettlementBody(RECEIPTS.splitToList(start.substring(first)), new byte[0]);
    }

    List<String> receipts() {
        return receipts;
    }

    byte[] result() {
        return result;
    }
}

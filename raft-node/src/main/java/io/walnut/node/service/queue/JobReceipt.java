package io.walnut.node.service.queue;

import com.google.common.primitives.Longs;
import io.walnut.node.service.call.ServiceException;
import io.walnut.text.Printable;
import java.util.HexFormat;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Identifies one delivery of one job. Clients treat its text as opaque. */
public record JobReceipt(long logId, long offset, long delivery) {
    private static final Pattern TEXT = Pattern.compile("([0-9]{1,18})-([0-9]{1,19})-([0-9a-f]{16})");

    static JobReceipt parse(String text) throws ServiceException {
        Matcher parts = TEXT.matcher(text);
        Long offset = parts.matches() ? Longs.tryParse(parts.group(2)) : null;
        if (offset == null || offset == Long.MAX_VALUE) {
            throw ServiceException.invalid(
                    "the receipt is '" + Printable.of(text.substring(0, Math.min(80, text.length())))
                            + "'; expected the receipt of a job, such as 3-42-5f1c09a7be3d2260");
        }
        return new JobReceipt(Long.parseLong(parts.group(1)), offset, HexFormat.fromHexDigitsToLong(parts.group(3)));
    }

    @Override
    public String toString() {
        return logId + "-" + offset + "-" + HexFormat.of().toHexDigits(delivery);
    }
}

package io.walnut.node.rest;

import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestResponse;
import java.util.List;

/** Carries the versions of keys in the headers {@code ETag} and {@code If-Match}. */
final class EntityTags {
    private EntityTags() {}

    /** @param version empty if the response has none */
    static RestResponse tagged(RestResponse response, String version) {
        return version.isEmpty() ? response : response.with("etag", '"' + version + '"');
    }

    /** Also accepts a tag that a shell has stripped of its quotes, or that a compressing proxy has marked as weak. */
    static List<String> versions(String ifMatch) throws ProblemException {
        List<String> versions = Splitter.on(',')
                .trimResults()
                .splitToStream(ifMatch)
                .map(tag -> CharMatcher.is('"').trimFrom(tag.startsWith("W/") ? tag.substring(2) : tag))
                .toList();
        if (versions.contains("") || versions.contains("*")) {
            throw ProblemException.invalid(
                    "If-Match is empty or *; expected the ETag that a get or a history has returned, or several with commas");
        }
        return versions;
    }
}

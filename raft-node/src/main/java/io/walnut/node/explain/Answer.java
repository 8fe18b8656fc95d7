package io.walnut.node.explain;

import java.util.List;

/**
 * The answer to a question about a cluster.
 *
 * @param ok whether all is well, or the step that was asked about is safe
 * @param summary the answer in one line
 * @param reasons the facts behind it, and what to do
 */
public record Answer(boolean ok, String summary, List<String> reasons) {}

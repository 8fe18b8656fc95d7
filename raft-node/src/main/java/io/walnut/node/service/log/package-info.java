/** Finds logs by name, and creates, alters, trims and deletes them. */
@NullMarked
package io.walnut.node.service.log;

import org.jspecify.annotations.NullMarked;

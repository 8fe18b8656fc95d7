/** Finds, creates, describes and undeletes logs. */
@NullMarked
package io.walnut.node.service.log;

import org.jspecify.annotations.NullMarked;

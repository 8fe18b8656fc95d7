@NullMarked
package io.walnut.node.service.raft;

import org.jspecify.annotations.NullMarked;

@NullMarked
package io.walnut.node.http.api;

import org.jspecify.annotations.NullMarked;

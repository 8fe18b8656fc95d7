/** Tests of the object stores. Every server is a mock on loopback. */
@NullMarked
package io.walnut.node.objects;

import org.jspecify.annotations.NullMarked;

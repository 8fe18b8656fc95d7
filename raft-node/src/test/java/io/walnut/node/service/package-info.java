@NullMarked
package io.walnut.node.service;

import org.jspecify.annotations.NullMarked;

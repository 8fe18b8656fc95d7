/**
 * What the tests of all modules share. Modules that do not use the engine's test jar compile this directory themselves, because the
 * Logback configuration in that jar would replace that of the nodes under test. The client does so for Java 17.
 */
@NullMarked
package io.walnut.testing;

import org.jspecify.annotations.NullMarked;

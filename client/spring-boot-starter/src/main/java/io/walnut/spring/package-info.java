/** Configures a Walnut client in a Spring Boot application. Health and Micrometer are optional dependencies. */
@NullMarked
package io.walnut.spring;

import org.jspecify.annotations.NullMarked;

/** Makes text from users and nodes safe to show. Not part of the API. */
@NullMarked
package io.walnut.text;

import org.jspecify.annotations.NullMarked;

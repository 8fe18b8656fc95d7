/**
 * Parses the values that several interfaces take as text, makes text from users and nodes safe to show, and recognises the error messages
 * of the system. Not part of the API.
 */
@NullMarked
package io.walnut.text;

import org.jspecify.annotations.NullMarked;

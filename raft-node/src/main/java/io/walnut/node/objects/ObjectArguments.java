package io.walnut.node.objects;

import java.util.regex.Pattern;

/** Checks the arguments of {@link ObjectStore}. */
final class ObjectArguments {
    private static final Pattern NAME = Pattern.compile("[\\w-][\\w.-]*(/[\\w-][\\w.-]*){0,16}");

    private ObjectArguments() {}

    /** Returns the name if it is valid. A valid name cannot refer to anything outside the store. */
    static String checkName(String name) {
        if (!NAME.matcher(name).matches()) {
            throw new IllegalArgumentException(
                    "found the object name '" + name + "', expected letters, digits, '.', '_', '-' and '/'");
        }
        return name;
    }

    static void checkRange(long offset, int length) {
        if (offset < 0 || length < 1 || length > ObjectStore.MAX_BYTES) {
            throw new IllegalArgumentException(
                    "cannot read " + length + " bytes at offset " + offset + " of an object");
        }
    }
}

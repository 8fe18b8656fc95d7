package io.walnut.node.config;

import java.nio.file.Path;

/** Where a value comes from. Error messages and {@code --print-config} name it. */
public sealed interface Origin {
    /** A flag on the command line. */
    record Flag(String name) implements Origin {
        @Override
        public String toString() {
            return "flag " + name;
        }
    }

    /** An environment variable. */
    record Environment(String variable) implements Origin {
        @Override
        public String toString() {
            return "environment variable " + variable;
        }
    }

    /** A place in the configuration file. Lines and columns are counted from 1. */
    record File(Path path, int line, int column) implements Origin {
        @Override
        public String toString() {
            return path + " line " + line + " column " + column;
        }
    }

    /** The default, because no source sets the value. */
    record Default() implements Origin {
        @Override
        public String toString() {
            return "default";
        }
    }
}

package com.example;

import io.walnut.testcontainers.WalnutContainer;

/** Only compiled, which needs Walnut's module and Testcontainers itself. */
class GreetingNode {
    static void start() {
        new WalnutContainer("walnut:local").start();
    }
}

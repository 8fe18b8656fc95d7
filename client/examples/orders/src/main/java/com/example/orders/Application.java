package com.example.orders;

import io.walnut.client.LogSettings;
import io.walnut.client.QueueSettings;
import io.walnut.spring.WalnutSetup;
import java.time.Duration;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.context.annotation.Bean;
import org.springframework.scheduling.annotation.EnableScheduling;

/**
 * A shop. Any number of instances can run, and each can be killed at any time.
 *
 * <pre>
 *                          +--> Invoices --> invoices
 *                          |
 * PUT /orders/ID --+--> orders --> Revenue --> revenue --> GET /revenue
 *                  |       ^
 *                  +--> payments --> Payments, which appends PAID to orders
 *
 * POST /customers --> PostgreSQL --> Outbox --> customers
 * </pre>
 */
@SpringBootApplication
@EnableScheduling
public class Application {
    public static void main(String[] args) {
        SpringApplication.run(Application.class, args);
    }

    @Bean
    WalnutSetup logs() {
        return walnut -> {
            walnut.createLogIfAbsent("orders", LogSettings.KEEP_ALL.withIndexKeys(true));
            walnut.createLogIfAbsent("revenue", LogSettings.KEEP_ALL.withCompactByKey(true));
            walnut.createLogIfAbsent("invoices");
            walnut.createLogIfAbsent("approvals", LogSettings.KEEP_ALL.withCompactByKey(true));
            walnut.createLogIfAbsent("customers", LogSettings.KEEP_ALL.withIdempotencyWindow(Duration.ofDays(7)));
            walnut.createLogIfAbsent("payments", LogSettings.KEEP_ALL.withMaxAge(Duration.ofDays(1)));
            walnut.queue("payments", "charge")
                    .create(QueueSettings.DEFAULTS
                            .withLock(Duration.ofSeconds(10))
                            .withKeepUnfinished(true));
        };
    }
}

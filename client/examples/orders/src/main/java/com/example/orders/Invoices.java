package com.example.orders;

import io.walnut.client.LogAppend;
import io.walnut.spring.Received;
import io.walnut.spring.WalnutTemplate;
import io.walnut.spring.WalnutWorker;
import java.util.List;
import org.springframework.stereotype.Component;

/** A second projection. It sets an event aside if it fails, because the other invoices need not wait for it. */
@Component
class Invoices {
    private static final long NEEDS_APPROVAL = 1_000_000;

    record Invoice(String order, long cents) {}

    private final WalnutTemplate walnut;

    Invoices(WalnutTemplate walnut) {
        this.walnut = walnut;
    }

    @WalnutWorker(log = "orders", group = "invoices", deadLetterLog = "invoices.failed", lease = "5s")
    List<LogAppend> write(Received<OrderEvent> event) {
        String order = event.key();
        if (event.value().type() != OrderEvent.Type.PAID) {
            return List.of();
        }
        long cents = event.value().cents();
        if (cents >= NEEDS_APPROVAL
                && walnut.get("approvals", order, byte[].class).isEmpty()) {
            throw new IllegalStateException("order '" + order + "' has no approval");
        }
        return List.of(walnut.to("invoices", order, new Invoice(order, cents)));
    }
}

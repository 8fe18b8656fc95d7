package com.example.orders;

import io.walnut.client.AppendCondition;
import io.walnut.spring.WalnutTemplate;
import java.util.List;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.scheduling.annotation.Scheduled;
import org.springframework.stereotype.Component;
import org.springframework.transaction.annotation.Transactional;

/** Moves the rows of the outbox into the log customers. After a crash the rows are back, and the log recognises those that it has. */
@Component
class Outbox {
    record Row(long position, String id, String key, String value) {}

    private final JdbcClient database;
    private final WalnutTemplate walnut;

    Outbox(JdbcClient database, WalnutTemplate walnut) {
        this.database = database;
        this.walnut = walnut;
    }

    @Scheduled(fixedDelay = 20)
    @Transactional
    void relay() {
        // Otherwise a relay whose machine hangs would keep its locks, and stop all others.
        database.sql("set local idle_in_transaction_session_timeout = '1min'").update();
        database.sql("set local tcp_user_timeout = '1min'").update();
        List<Long> positions = database.sql("select position from outbox order by position limit 500 for update")
                .query(Long.class)
                .list();
        for (long position : positions) { // one row at a time, because 500 large ones would not fit into the heap
            Row row = database.sql("delete from outbox where position = ? returning *")
                    .param(position)
                    .query(Row.class)
                    .single();
            walnut.append("customers", row.key(), row.value(), AppendCondition.idempotencyKey(row.id()));
        }
    }
}

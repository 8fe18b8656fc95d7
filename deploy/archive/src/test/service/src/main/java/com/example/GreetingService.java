package com.example;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.walnut.client.Record;
import io.walnut.client.Walnut;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;

/** Appends one record with the client that the starter provides. */
@SpringBootApplication
public class GreetingService {
    public static void main(String[] arguments) {
        try (var context = SpringApplication.run(GreetingService.class, arguments)) {
            Walnut walnut = context.getBean(Walnut.class);
            walnut.createLog("greetings");
            String greeting = "Hello from Java " + Runtime.version().feature();
            walnut.append("greetings", Record.of(greeting.getBytes(UTF_8)));
        }
    }
}

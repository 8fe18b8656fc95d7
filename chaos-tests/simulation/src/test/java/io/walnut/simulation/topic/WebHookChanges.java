package io.walnut.simulation.topic;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.TopicName;
import io.walnut.node.service.log.WebHook;
import io.walnut.node.service.log.WebHook.Field;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.wal.logs.LogAttributes;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.command.LogSeries;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Changes the settings for web hooks of a topic. See docs/develop/web-hooks.md. */
record WebHookChanges(Model model, ModelTopic topic, PredictedCalls calls) {
    /**
     * A value of a setting.
     *
     * @param stored null if the value must be refused
     * @param version of the state that it needs
     */
    private record Example(Field field, String given, String stored, int version) {}

    private static final List<Example> EXAMPLES = List.of(
            new Example(Field.HEADERS, "X-GitHub-Event , ce-*", "x-github-event,ce-*", 4),
            new Example(Field.HEADERS, "host,:path", "host,:path", 5),
            new Example(Field.HEADERS, "x-*", "x-*", 4),
            new Example(Field.HEADERS, "", "", 4),
            new Example(Field.KEY, "json:/data/id,header:Ce-Subject", "json:/data/id,header:ce-subject", 4),
            new Example(Field.KEY, "form:From", "form:From", 5),
            new Example(Field.KEY, "query:id", "query:id", 5),
            new Example(Field.KEY, "", "", 4),
            new Example(Field.IDEMPOTENCY_KEY, "json:/id", "json:/id", 4),
            new Example(
                    Field.IDEMPOTENCY_KEY, "header:i-twilio-idempotency-token", "header:i-twilio-idempotency-token", 5),
            new Example(Field.IDEMPOTENCY_KEY, "", "", 4),
            new Example(Field.CHALLENGE, "query:validationToken", "query:validationToken", 5),
            new Example(Field.RESPONSE, "TwiML", "twiml", 5),
            new Example(Field.RESPONSE, "empty", "empty", 5),
            new Example(Field.RESPONSE, "receipt", "", 4),
            new Example(Field.RESPONSE, "html", null, 4),
            new Example(Field.HEADERS, "Authorization", null, 4),
            new Example(Field.HEADERS, "two words", null, 4),
            new Example(Field.KEY, "query:access_token", null, 4),
            new Example(Field.KEY, "json:id", null, 4),
            new Example(Field.KEY, "body", null, 4),
            new Example(Field.KEY, "json:/" + "x".repeat(600), null, 4));

    void change(RandomGenerator random) throws Exception {
        Example example = Scene.pick(random, EXAMPLES);
        boolean byKafka = topic.isDeclared() && random.nextInt(3) == 0;
        WebHook before = stored().orElse(null);
        // A newer setting would switch the state to its version, and other activities need time on the older ones.
        if (before == null || (example.version > model.version() && random.nextInt(4) > 0)) {
            return;
        }
        ModelLog first = topic.logs().getFirst();
        long window = first.setting(Setting.IDEMPOTENCY_WINDOW_MS);
        var change = new WebHook(Map.of(example.field, example.given));
        PredictedCalls.Change alter =
                (service, call) -> service.alters().alter(call, TopicName.of(topic.name()), Map.of(), change);
        calls.client().say("sets " + example.field + " to '" + example.given + "'");
        if (example.version > model.version()) {
            Reply<Boolean> reply = calls.caller().call((node, call) -> {
                alter.make(node.service(), call);
                return true;
            });
            check(
                    !reply.ok() || model.version() >= example.version,
                    "a setting needs its version of the state",
                    example::toString);
            return;
        }
        if (!calls.expect(example.stored == null ? Code.INVALID_ARGUMENT : null, "alters the topic", alter)) {
            return;
        }
        boolean getsId = example.field == Field.IDEMPOTENCY_KEY
                && !example.stored.isEmpty()
                && before.get(example.field).isEmpty();
        calls.requireEffect(first.setting(Setting.IDEMPOTENCY_WINDOW_MS)
                == (getsId && window == 0 ? Duration.ofDays(7).toMillis() : window));
        if (byKafka) {
            var series =
                    new LogSeries(topic.name(), first.id, topic.partitions().size());
            calls.expect(
                    null,
                    "replaces Kafka's settings",
                    (service, call) -> service.alters()
                            .alter(
                                    call,
                                    series,
                                    Map.of(),
                                    LogAttributes.decode("segment.ms=60000\n").kafka()));
        }
        stored().ifPresent(after -> judge(before, example, after));
    }

    private Optional<WebHook> stored() throws InterruptedException {
        return calls.expect(null, (service, call) -> {
            WebHook described = service.topics()
                    .describe(call, TopicName.of(topic.name()), Consistency.LINEARIZABLE)
                    .webHook();
            check(
                    described.equals(service.topics().webHook(call, topic.name()))
                            && described.equals(service.topics().knownWebHook(topic.name())),
                    "a topic keeps its settings for web hooks",
                    () -> "a delivery gets others than the description");
            return described;
        });
    }

    private static void judge(WebHook before, Example change, WebHook after) {
        Function<Field, String> expected = field -> field == change.field ? change.stored : before.get(field);
        String headers = expected.apply(Field.HEADERS);
        String response = expected.apply(Field.RESPONSE);
        check(
                Stream.of(Field.values()).allMatch(field -> after.get(field).equals(expected.apply(field)))
                        && after.response().name().equalsIgnoreCase(response.isEmpty() ? "receipt" : response)
                        && after.keeps("x-github-event") == headers.startsWith("x-")
                        && after.keeps("ce-id") == headers.endsWith("ce-*")
                        && !after.keeps("hostname")
                        && !after.keeps("x-api-key"),
                "a topic keeps its settings for web hooks",
                () -> Stream.of(Field.values()).map(after::get).toList() + " after " + change);
    }
}
